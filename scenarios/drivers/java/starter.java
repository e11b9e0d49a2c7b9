// A Holdfast driver. Replace tryLock() and unlock() with your own code, or import it.
// scenarios/drivers/java/README.md describes this file.
import holdfast.Config;
import holdfast.Driver;
import java.util.List;
import java.util.UUID;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.params.SetParams;

class MyLock implements Driver {
  private RedisClient redis;
  private long retryMs;

  private boolean tryLock(String key, String token, long ttlMs) {
    return redis.set(key, token, new SetParams().nx().px(ttlMs)) != null;
  }

  // This has a bug for `holdfast test` to find: the key can change owners between GET and DEL.
  private void unlock(String key, String token) {
    if (!token.equals(redis.get(key))) throw new IllegalStateException("the lock has expired");
    redis.del(key);
  }

  // "none" means that the lock does not report how long it is valid.
  // "limited" means that it retries until waitMs has passed.
  public Description describe(Config config) {
    return new Description("none", "limited");
  }

  // Called once for each client.
  public void connect(Config config, List<Node> nodes) {
    redis = RedisClient.create(nodes.get(0).host, nodes.get(0).port);
    retryMs = config.retryMs;
  }

  public Lease acquire(Request request) throws InterruptedException {
    String token = UUID.randomUUID().toString();
    long start = System.nanoTime();
    while (!tryLock(request.key(), token, request.ttlMs())) {
      if ((System.nanoTime() - start) / 1_000_000 >= request.waitMs()) return null;
      Thread.sleep(retryMs);
    }
    return new Lease(() -> unlock(request.key(), token));
  }
}
