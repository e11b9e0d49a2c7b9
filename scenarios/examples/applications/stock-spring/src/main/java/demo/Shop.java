// Sells one item for each request, under a Redisson lock. The rows are in PostgreSQL.
package demo;

import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.config.Config;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

@SpringBootApplication
@RestController
public class Shop {
  private final JdbcTemplate sql;
  private final TransactionTemplate transaction;
  private final RLock lock;

  Shop(JdbcTemplate sql, TransactionTemplate transaction) {
    this.sql = sql;
    this.transaction = transaction;
    // Each run repeats what follows the first connection, and a long fault lasts for one TTL.
    Config config = new Config().setLazyInitialization(true).setLockWatchdogTimeout(3000);
    config.useSingleServer().setAddress(System.getenv("REDIS_URL"));
    lock = Redisson.create(config).getLock("lock:stock");
  }

  @PostMapping("/broken")
  @Transactional
  public void commitAfterUnlock() {
    locked(this::sell);
  }

  @PostMapping("/fixed")
  public void commitBeforeUnlock() {
    locked(() -> transaction.executeWithoutResult(status -> sell()));
  }

  private void locked(Runnable work) {
    lock.lock();
    try {
      work.run();
    } finally {
      lock.unlock();
    }
  }

  private void sell() {
    int left = sql.queryForObject("select n from stock", Integer.class);
    sql.execute("select pg_sleep(0.03)");  // The payment.
    sql.update("update stock set n = ?", left - 1);
    sql.update("insert into sales values (?)", left);
  }

  public static void main(String[] args) {
    SpringApplication.run(Shop.class, args);
  }
}
