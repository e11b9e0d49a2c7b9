create table stock (n integer);
insert into stock values (100);
create table sales (stock_seen integer);
