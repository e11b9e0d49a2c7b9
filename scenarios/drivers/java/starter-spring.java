// A Holdfast driver for Spring Data Redis. Replace MyLock with your own lock, or import it.
// If that renews itself, set "watchdog": true in the lock file.
// scenarios/drivers/java/README.md describes this file.
import holdfast.*;
import java.time.Duration;
import java.util.*;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;

class MyLock {
  private final StringRedisTemplate redis;
  private String key, token;

  MyLock(StringRedisTemplate redis, String key) {
    this.redis = redis;
    this.key = key;
  }

  boolean tryLock(long ttlMs) {
    token = UUID.randomUUID().toString();
    return redis.opsForValue().setIfAbsent(key, token, Duration.ofMillis(ttlMs));
  }

  // This has a bug for `holdfast test` to find: the key can change owners between GET and DEL.
  void unlock() {
    if (token.equals(redis.opsForValue().get(key))) redis.delete(key);
  }
}

class MyDriver implements Driver, AutoCloseable {
  // One for each caller and key, so that state between acquires is tested.
  private final ThreadLocal<Map<String, MyLock>> locks = ThreadLocal.withInitial(HashMap::new);
  private LettuceConnectionFactory connections;
  private StringRedisTemplate redis;

  // Called once for each process.
  public void connect(Config config, List<Node> nodes) {
    var server = new RedisStandaloneConfiguration(nodes.get(0).host, nodes.get(0).port);
    connections = new LettuceConnectionFactory(server);
    connections.afterPropertiesSet();
    redis = new StringRedisTemplate(connections);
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
    connections.destroy();
  }
}
