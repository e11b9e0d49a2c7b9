package shop.sample;

import jakarta.persistence.Column;
import jakarta.persistence.Entity;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.Id;
import java.math.BigDecimal;

@Entity
public class Sample {
  @Id @GeneratedValue private Long id;
  @Column(length = 100, unique = true) private String name;
  @Column(precision = 10, scale = 2) private BigDecimal price;
  private int quantity;

  protected Sample() {}

  Sample(SampleDto fields) {
    name = fields.name();
    price = fields.price();
    quantity = fields.quantity();
  }

  SampleDto toDto() {
    return new SampleDto(id, name, price, quantity);
  }

  void reserve(int amount) {
    if (quantity < amount) throw new IllegalStateException("not enough in stock");
    quantity -= amount;
  }
}
