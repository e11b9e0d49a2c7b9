package holdfast;

import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.Lock;
import javax.management.ObjectName;

/**
 * Uses plain servers before the snapshot, so that no simulated run loads and compiles the same
 * classes again. After a failure, the runs are only slower.
 */
final class WarmUp {
  /** With the compile thresholds of launch.sh, these suffice for the code of a lock's calls. */
  private static final int CLIENTS = 6, TURNS = 4;
  private static final String KEY = "warm-up", DELETE = "return redis.call('DEL', 'warm-up')";

  /**
   * Uses spare instances of the driver if they can be closed. Otherwise their threads would remain,
   * so it uses only the Redis clients on the class path.
   */
  static void run(Callable<Driver> newDriver, Config config, List<Driver.Node> servers)
      throws Exception {
    config.sentinel = config.cluster = false;
    for (int client = 0; client < CLIENTS; client++) {
      Driver spare = newDriver.call();
      if (spare instanceof AutoCloseable closeable) {
        attempt(() -> {
          try (closeable) {
            useDriver(spare, config, servers);
          }
        });
      } else {
        attempt(() -> useJedis(servers.get(0)));
        attempt(() -> useLettuce(servers.get(0)));
        attempt(() -> useRedisson(servers.get(0)));
      }
    }
    attempt(WarmUp::stopCompiling);
    // The compiler empties its queue, and Netty's global executor ends after an idle second.
    Thread.sleep(5_000);
    System.gc(); // Each run then starts with an empty young generation.
  }

  private static void attempt(AutoCloseable action) {
    try {
      action.close();
    } catch (Exception | LinkageError onlySlower) {
      // The runs load the remaining classes themselves.
    }
  }

  /** Takes the lock, while a second caller waits for it in vain. */
  private static void useDriver(Driver spare, Config config, List<Driver.Node> servers)
      throws Exception {
    boolean givesUp = "limited".equals(spare.describe(config).wait);
    spare.connect(config, servers);
    for (int turn = 0; turn < TURNS; turn++) {
      Driver.Lease lease = spare.acquire(request(config, 0));
      if (givesUp) {
        var waiter =
            new Thread(() -> attempt(() -> spare.acquire(request(config, 1)).release.close()));
        waiter.start();
        waiter.join(config.ttlMs); // It may have a bug.
      }
      if (config.watchdog && turn == 0)
        Thread.sleep(config.ttlMs / 2);
      if (lease.held != null)
        lease.held.call();
      lease.release.close();
    }
  }

  private static Driver.Request request(Config config, int caller) {
    return new Driver.Request(
        List.of(KEY), false, caller, config.ttlMs, 100, config.retryMs, () -> {}, () -> {});
  }

  private static void useJedis(Driver.Node server) throws Exception {
    Object setParams =
        Class.forName("redis.clients.jedis.params.SetParams").getConstructor().newInstance();
    for (String type : List.of("Jedis", "JedisPooled")) {
      var constructor =
          Class.forName("redis.clients.jedis." + type).getConstructor(String.class, int.class);
      try (var client = (AutoCloseable) constructor.newInstance(server.host, server.port)) {
        call(client, "set", KEY, "token", call(setParams, "nx"));
        call(client, "get", KEY);
        call(client, "eval", DELETE);
      }
    }
  }

  private static void useLettuce(Driver.Node server) throws Exception {
    Object client = Class.forName("io.lettuce.core.RedisClient")
                        .getMethod("create", String.class)
                        .invoke(null, "redis://" + server.address());
    try (var connection = (AutoCloseable) call(client, "connect")) {
      Object commands = call(connection, "sync");
      call(commands, "setnx", KEY, "token");
      call(commands, "get", KEY);
    } finally {
      call(client, "shutdown");
    }
  }

  private static void useRedisson(Driver.Node server) throws Exception {
    Class<?> type = Class.forName("org.redisson.config.Config");
    Object settings = type.getConstructor().newInstance();
    call(call(settings, "useSingleServer"), "setAddress", "redis://" + server.address());
    Object client =
        Class.forName("org.redisson.Redisson").getMethod("create", type).invoke(null, settings);
    try {
      var lock = (Lock) call(client, "getLock", "warm-up-lock");
      if (lock.tryLock())
        lock.unlock();
    } finally {
      call(client, "shutdown");
    }
  }

  /**
   * Calls the first public method that accepts these arguments. The host cannot link to a client.
   */
  private static Object call(Object target, String name, Object... arguments) throws Exception {
    for (var method : target.getClass().getMethods()) {
      if (!method.getName().equals(name))
        continue;
      try {
        return method.invoke(target, arguments);
      } catch (IllegalArgumentException isAnotherOverload) {
        continue;
      }
    }
    throw new NoSuchMethodException(name);
  }

  /** A run is too short to gain from compiling, and the next run would compile the same again. */
  private static void stopCompiling() throws Exception {
    String[] file = {'"' + System.getProperty("holdfast.compileNothing") + '"'};
    ManagementFactory.getPlatformMBeanServer().invoke(
        new ObjectName("com.sun.management:type=DiagnosticCommand"), "compilerDirectivesAdd",
        new Object[] {file}, new String[] {String[].class.getName()});
  }
}
