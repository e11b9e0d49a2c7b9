// A Holdfast driver for Lettuce. Replace MyLock with your own lock, or import it.
// If that renews itself, set "watchdog": true in the lock file.
// scenarios/drivers/java/README.md describes this file.
import holdfast.*;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SetArgs;
import io.lettuce.core.api.sync.RedisCommands;
import java.util.*;

class MyLock {
  private final RedisCommands<String, String> redis;
  private String key, token;

  MyLock(RedisCommands<String, String> redis, String key) {
    this.redis = redis;
    this.key = key;
  }

  boolean tryLock(long ttlMs) {
    token = UUID.randomUUID().toString();
    return redis.set(key, token, SetArgs.Builder.nx().px(ttlMs)) != null;
  }

  // This has a bug for `holdfast test` to find: the key can change owners between GET and DEL.
  void unlock() {
    if (token.equals(redis.get(key))) redis.del(key);
  }
}

class MyDriver implements Driver, AutoCloseable {
  // One for each caller and key, so that state between acquires is tested.
  private final ThreadLocal<Map<String, MyLock>> locks = ThreadLocal.withInitial(HashMap::new);
  private RedisClient client;
  private RedisCommands<String, String> redis;

  // Called once for each process, and again if it throws.
  public void connect(Config config, List<Node> nodes) {
    if (client == null) client = RedisClient.create();
    redis = client.connect(RedisURI.create(nodes.get(0).host, nodes.get(0).port)).sync();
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
    client.shutdown();
  }
}
