import { Body, Controller, Get, Param, ParseIntPipe, Post } from "@nestjs/common";
import { CreateSampleDto, ReserveSampleDto } from "./sample.dto";
import { SampleService } from "./sample.service";

@Controller("api/sample")
export class SampleController {
  constructor(private readonly service: SampleService) {}

  @Get()
  list() {
    return this.service.list();
  }

  @Post()
  create(@Body() fields: CreateSampleDto) {
    return this.service.create(fields);
  }

  @Post(":id/reserve")
  reserve(@Param("id", ParseIntPipe) id: number, @Body() reservation: ReserveSampleDto) {
    return this.service.reserve(id, reservation.quantity);
  }
}
