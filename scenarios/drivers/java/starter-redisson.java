// A Holdfast driver for Redisson. In acquire(), call your own code that takes the lock.
// If that passes no lease time, Redisson renews the lock: set "watchdog": true in the lock file.
// scenarios/drivers/java/README.md describes this file.
import holdfast.*;
import java.util.*;
import java.util.concurrent.TimeUnit;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;

class MyDriver implements Driver, AutoCloseable {
  // One for each caller and key, so that state between acquires is tested.
  private final ThreadLocal<Map<String, RLock>> locks = ThreadLocal.withInitial(HashMap::new);
  private RedissonClient redisson;
  private long leaseMs;

  // Called once for each process. Small pools make the runs faster.
  public void connect(Config config, List<Node> nodes) {
    var settings = new org.redisson.config.Config();
    settings.setLockWatchdogTimeout(config.ttlMs).setThreads(2).setNettyThreads(1);
    var server = settings.useSingleServer().setConnectionMinimumIdleSize(2);
    server.setAddress("redis://" + nodes.get(0).address());
    redisson = org.redisson.Redisson.create(settings);
    leaseMs = config.watchdog ? -1 : config.ttlMs;
  }

  public Lease acquire(Request request) throws Exception {
    var lock = locks.get().computeIfAbsent(request.key(), redisson::getLock);
    if (!lock.tryLock(request.waitMs(), leaseMs, TimeUnit.MILLISECONDS)) return null;
    return new Lease(lock::unlock);
  }

  // "limited" means that acquire retries until its wait has passed. Write "once" if it makes a
  // fixed number of attempts, or "unlimited" if it blocks until it has the lock.
  public Description describe(Config config) {
    return new Description("none", "limited");
  }

  // Ends all threads of the client and of your lock.
  public void close() {
    redisson.shutdown();
  }
}
