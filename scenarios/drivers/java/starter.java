// A Holdfast driver for Jedis. Replace MyLock with your own lock, or import it.
// If that renews itself, set "watchdog": true in the lock file.
// scenarios/drivers/java/README.md describes this file.
import holdfast.*;
import java.util.*;
import redis.clients.jedis.JedisPool;
import redis.clients.jedis.params.SetParams;

class MyLock {
  private final JedisPool pool;
  private String key, token;

  MyLock(JedisPool pool, String key) {
    this.pool = pool;
    this.key = key;
  }

  boolean tryLock(long ttlMs) {
    token = UUID.randomUUID().toString();
    try (var redis = pool.getResource()) {
      return redis.set(key, token, new SetParams().nx().px(ttlMs)) != null;
    }
  }

  // This has a bug for `holdfast test` to find: the key can change owners between GET and DEL.
  void unlock() {
    try (var redis = pool.getResource()) {
      if (token.equals(redis.get(key))) redis.del(key);
    }
  }
}

class MyDriver implements Driver, AutoCloseable {
  // One for each caller and key, so that state between acquires is tested.
  private final ThreadLocal<Map<String, MyLock>> locks = ThreadLocal.withInitial(HashMap::new);
  private JedisPool redis;

  // Called once for each process.
  public void connect(Config config, List<Node> nodes) {
    redis = new JedisPool(nodes.get(0).host, nodes.get(0).port);
  }

  public Lease acquire(Request request) throws Exception {
    var lock = locks.get().computeIfAbsent(request.key(), key -> new MyLock(redis, key));
    return request.retry(() -> lock.tryLock(request.ttlMs())) ? new Lease(lock::unlock) : null;
  }

  // "limited" means that acquire retries until its wait has passed. Write "once" if it makes a
  // fixed number of attempts, or "unlimited" if it blocks until it has the lock.
  public Description describe(Config config) {
    return new Description("none", "limited");
  }

  // Ends all threads of the client and of your lock.
  public void close() {
    redis.close();
  }
}
