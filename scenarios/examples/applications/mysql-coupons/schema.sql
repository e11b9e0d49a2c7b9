create table coupons (remaining integer);
insert into coupons values (1000);
create table claims (id integer auto_increment primary key, number integer);
