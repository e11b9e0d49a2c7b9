// Calls the project's lock without Spring. The client has the defaults that the starter gives it.
import java.time.Duration;
import org.redisson.Redisson;
import org.redisson.config.Config;
import shop.locks.DistributedLock;

class ShopDriver {
  final DistributedLock lock;

  ShopDriver() {
    var config = new Config();
    config.useSingleServer().setAddress(System.getenv("REDIS_URL"));
    lock = new DistributedLock(Redisson.create(config), Duration.ofSeconds(10), Duration.ofSeconds(10));
  }

  void hold(String key, Runnable job) throws Exception {
    lock.withLock(key, job);
  }
}
