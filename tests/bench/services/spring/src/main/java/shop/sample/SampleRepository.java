package shop.sample;

import java.util.List;
import org.springframework.data.jpa.repository.JpaRepository;

interface SampleRepository extends JpaRepository<Sample, Long> {
  List<Sample> findByOrderByName();
}
