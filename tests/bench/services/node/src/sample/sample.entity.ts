import { Column, Entity, PrimaryGeneratedColumn, UpdateDateColumn } from "typeorm";

@Entity()
export class Sample {
  @PrimaryGeneratedColumn() id!: number;
  @Column({ length: 100, unique: true }) name!: string;
  @Column({ default: 0 }) quantity!: number;
  @Column("decimal", { precision: 10, scale: 2 }) price!: string;
  @UpdateDateColumn() updatedAt!: Date;
}
