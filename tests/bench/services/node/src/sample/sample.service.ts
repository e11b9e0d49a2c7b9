import { ConflictException, Injectable } from "@nestjs/common";
import { InjectRepository } from "@nestjs/typeorm";
import { Repository } from "typeorm";
import { RedisLock } from "../locks/redis-lock";
import { CreateSampleDto } from "./sample.dto";
import { Sample } from "./sample.entity";

@Injectable()
export class SampleService {
  constructor(
    @InjectRepository(Sample) private readonly records: Repository<Sample>,
    private readonly lock: RedisLock,
  ) {}

  list() {
    return this.records.find({ order: { name: "ASC" } });
  }

  create(fields: CreateSampleDto) {
    return this.records.save(this.records.create(fields));
  }

  reserve(id: number, quantity: number) {
    return this.lock.withLock(`sample:${id}`, async () => {
      const record = await this.records.findOneByOrFail({ id });
      if (record.quantity < quantity) throw new ConflictException("not enough in stock");
      record.quantity -= quantity;
      return this.records.save(record);
    });
  }
}
