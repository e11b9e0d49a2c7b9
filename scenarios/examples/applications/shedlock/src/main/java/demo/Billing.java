// Bills the customers every 10 s. All copies have this schedule, and ShedLock chooses one.
package demo;

import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.provider.redis.spring.RedisLockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

@SpringBootApplication
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "8s")
public class Billing {
  private static final Logger log = LoggerFactory.getLogger(Billing.class);

  @Bean
  LockProvider lockProvider(RedisConnectionFactory connections) {
    return new RedisLockProvider(connections);
  }

  @Scheduled(cron = "*/10 * * * * *")
  @SchedulerLock(name = "billing", lockAtLeastFor = "${AT_LEAST}")
  public void bill() throws InterruptedException {
    log.info("billing period {}", System.currentTimeMillis() / 10_000);
    Thread.sleep(20);
  }

  public static void main(String[] args) {
    SpringApplication.run(Billing.class, args);
  }
}
