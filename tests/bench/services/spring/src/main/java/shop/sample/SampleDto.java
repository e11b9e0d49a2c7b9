package shop.sample;

import jakarta.validation.constraints.NotBlank;
import jakarta.validation.constraints.PositiveOrZero;
import java.math.BigDecimal;

record SampleDto(Long id, @NotBlank String name, @PositiveOrZero BigDecimal price, @PositiveOrZero int quantity) {}
