package shop.sample;

import java.util.List;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;
import shop.locks.DistributedLock;

@Service
class SampleService {
  private final SampleRepository records;
  private final DistributedLock lock;

  SampleService(SampleRepository records, DistributedLock lock) {
    this.records = records;
    this.lock = lock;
  }

  @Transactional(readOnly = true)
  List<SampleDto> list() {
    return records.findByOrderByName().stream().map(Sample::toDto).toList();
  }

  @Transactional
  SampleDto create(SampleDto fields) {
    return records.save(new Sample(fields)).toDto();
  }

  void reserve(long id, int amount) throws InterruptedException {
    lock.withLock("sample:" + id, () -> {
      Sample stock = records.findById(id).orElseThrow();
      stock.reserve(amount);
      records.save(stock);
    });
  }
}
