package shop.locks;

import java.time.Duration;
import org.redisson.api.RedissonClient;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

@Configuration
@EnableConfigurationProperties(LockConfiguration.LockProperties.class)
class LockConfiguration {
  @ConfigurationProperties("shop.lock")
  record LockProperties(Duration leaseTime, Duration waitTime) {}

  @Bean
  DistributedLock distributedLock(RedissonClient redisson, LockProperties properties) {
    return new DistributedLock(redisson, properties.leaseTime(), properties.waitTime());
  }
}
