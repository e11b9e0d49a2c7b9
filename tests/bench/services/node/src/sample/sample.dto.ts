import { IsDecimal, IsInt, Length, Min } from "class-validator";

export class CreateSampleDto {
  @Length(1, 100) name!: string;
  @IsInt() @Min(0) quantity!: number;
  @IsDecimal() price!: string;
}

export class ReserveSampleDto {
  @IsInt() @Min(1) quantity!: number;
}
