package shop.sample;

import jakarta.validation.Valid;
import jakarta.validation.constraints.Positive;
import java.util.List;
import org.springframework.web.bind.annotation.*;

@RestController
@RequestMapping("/api/sample")
class SampleController {
  private final SampleService service;

  SampleController(SampleService service) {
    this.service = service;
  }

  @GetMapping
  List<SampleDto> list() {
    return service.list();
  }

  @PostMapping
  SampleDto create(@Valid @RequestBody SampleDto fields) {
    return service.create(fields);
  }

  @PostMapping("/{id}/reserve")
  void reserve(@PathVariable long id, @RequestParam @Positive int amount) throws InterruptedException {
    service.reserve(id, amount);
  }
}
