// A lock with a watchdog that reports each renewal and a loss. With "crash", its release throws an Error.
import holdfast.Config;
import holdfast.Driver;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicLong;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.params.SetParams;

class Notifications implements Driver {
  private static final String IF_OWNER =
      "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('PEXPIRE', KEYS[1], ARGV[2]) or 0";
  private RedisClient redis;
  private boolean crash;

  public Description describe(Config config) {
    crash = config.flag("crash", false);
    return new Description("deadline", "once", Feature.WATCHDOG);
  }

  public void connect(Config config, List<Node> nodes) {
    redis = RedisClient.create(nodes.get(0).host, nodes.get(0).port);
  }

  private boolean expire(String key, String token, long ms) {
    return redis.eval(IF_OWNER, 1, key, token, "" + ms).equals(1L);
  }

  public Lease acquire(Request request) {
    String token = UUID.randomUUID().toString();
    long ttl = request.ttlMs();
    var deadline = new AtomicLong(System.currentTimeMillis() + ttl * 9 / 10);
    if (redis.set(request.key(), token, new SetParams().nx().px(ttl)) == null) return null;

    var watchdog = new Thread(() -> {
      try {
        for (;;) {
          Thread.sleep(ttl / 3);
          long sent = System.currentTimeMillis();
          if (!expire(request.key(), token, ttl)) break;
          deadline.set(sent + ttl * 9 / 10);
          request.onRenewed().run();
        }
        request.onLost().run();
      } catch (InterruptedException released) {
        // The lease has ended.
      }
    });
    watchdog.start();

    var lease = new Lease(() -> {
      if (crash) throw new AssertionError("broken");
      watchdog.interrupt();
      expire(request.key(), token, 0);
    });
    lease.expiresAt = deadline::get;
    return lease;
  }
}
