package holdfast;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.Lock;
import java.util.stream.Stream;
import javax.management.ObjectName;

/**
 * Uses plain servers before the snapshot, so that no simulated run loads and compiles the same
 * classes again. After a failure, the runs are only slower.
 */
final class WarmUp {
  /** With the compile thresholds of launch.sh, these suffice for the code of a lock's calls. */
  private static final int CLIENTS = 6, TURNS = 4;
  /** The runtime's name for the first spare server. A project looks its server up by name, too. */
  private static final String HOST = "warm-up-0";
  /** Several ticks of Redisson's timer, which ticks every 100 ms. */
  private static final long WAIT_MS = 600;
  private static final String KEY = "warm-up", DELETE = "return redis.call('DEL', 'warm-up')";

  /**
   * Uses spare instances of the driver if there are any, and they can be closed. Otherwise their
   * threads and connections would remain, so it uses only the libraries on the class path. It also
   * does if the driver fails, as Redisson does by default when it finds only one Sentinel.
   */
  static void run(Callable<Driver> newDriver, UsedClasses used, Config config,
      List<Driver.Node> servers) throws Exception {
    config.cluster = false;
    for (int client = 0; client < CLIENTS; client++) {
      Driver spare = newDriver.call();
      boolean hasWorked = spare instanceof AutoCloseable closeable && attempt(() -> {
        try (closeable) {
          useDriver(spare, config, servers);
        }
      });
      if (!hasWorked) useLibraries(used, config, servers.get(0));
    }
    Hold.dismissThreads();
    for (String name : Stream.concat(used.ofProject().stream(), used.ofLibraries().stream()).toList()) {
      attempt(() -> Class.forName(name, false, WarmUp.class.getClassLoader()).getMethods());
    }

    attempt(WarmUp::stopCompiling);
    // The compiler empties its queue, and Netty's global executor ends after an idle second.
    Thread.sleep(5_000);
    System.gc(); // Each run then starts with an empty young generation.
  }

  private static boolean attempt(AutoCloseable action) {
    try {
      action.close();
      return true;
    } catch (Exception | LinkageError onlySlower) {
      return false; // The runs load the remaining classes themselves.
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

  /** Uses the clients that the driver's code leads to, or all if a framework chooses the client. */
  private static void useLibraries(UsedClasses used, Config config, Driver.Node server) {
    boolean hasJedis = used.includePackage("redis.clients");
    boolean hasLettuce = used.includePackage("io.lettuce");
    boolean hasRedisson = used.includePackage("org.redisson");
    boolean hasTemplate = used.includePackage("org.springframework.data.redis");
    boolean isUnknown = !hasJedis && !hasLettuce && !hasRedisson && !hasTemplate;

    if (hasJedis || isUnknown) attempt(() -> useJedis(server));
    if (hasLettuce || isUnknown) attempt(() -> useLettuce(server));
    if (hasRedisson || isUnknown) attempt(() -> useRedisson(server));
    if (hasTemplate) attempt(() -> useTemplate("Lettuce", server));
    if (hasTemplate) attempt(() -> useTemplate("Jedis", server));
    attempt(() -> request(config, 0).hold(Runnable::run).release.close());
  }

  private static void useJedis(Driver.Node server) throws Exception {
    String jedis = "redis.clients.jedis.";
    attempt(() -> {
      try (var pool = (AutoCloseable) create(jedis + "JedisPool", server.host, server.port)) {
        useJedisClient(call(pool, "getResource"));
      }
    });
    // Jedis 8 has only the second.
    attempt(() -> useJedisClient(create(jedis + "JedisPooled", server.host, server.port)));
    useJedisClient(call(Class.forName(jedis + "RedisClient"), "create", server.host, server.port));
  }

  private static void useJedisClient(Object opened) throws Exception {
    try (var client = (AutoCloseable) opened) {
      call(client, "set", KEY, "token", call(create("redis.clients.jedis.params.SetParams"), "nx"));
      call(client, "get", KEY);
      call(client, "eval", DELETE);
    }
  }

  private static void useLettuce(Driver.Node server) throws Exception {
    Object client = call(Class.forName("io.lettuce.core.RedisClient"), "create", "redis://" + server.address());
    try (var connection = (AutoCloseable) call(client, "connect")) {
      Object commands = call(connection, "sync");
      call(commands, "setnx", KEY, "token");
      call(commands, "get", KEY);
    } finally {
      call(client, "shutdown");
    }
  }

  /** Takes a lock with a lease and with the watchdog, while a second thread waits for it in vain. */
  private static void useRedisson(Driver.Node server) throws Exception {
    Object settings = create("org.redisson.config.Config");
    call(settings, "setThreads", 2);
    call(settings, "setNettyThreads", 1);
    call(settings, "setLockWatchdogTimeout", 3 * WAIT_MS / 2); // It renews during the wait.
    String address = "redis://" + HOST + ":" + server.port;
    if (server.sentinels == null) {
      Object single = call(settings, "useSingleServer");
      call(single, "setAddress", address);
      call(single, "setConnectionMinimumIdleSize", 2);
    } else {
      Object sentinels = call(settings, "useSentinelServers");
      call(sentinels, "setMasterName", server.master);
      call(sentinels, "addSentinelAddress", (Object) new String[] {address});
      call(sentinels, "setCheckSentinelsList", false);
      call(sentinels, "setScanInterval", (int) WAIT_MS / 4);
      call(sentinels, "setMasterConnectionMinimumIdleSize", 2);
    }

    Object client = call(Class.forName("org.redisson.Redisson"), "create", settings);
    try {
      var lock = (Lock) call(client, "getLock", "warm-up-lock");
      for (int turn = 0; turn < TURNS; turn++) {
        call(lock, "tryLock", WAIT_MS, turn % 2 == 0 ? -1 : 2 * WAIT_MS, MILLISECONDS);
        var waiter = new Thread(() -> attempt(() -> lock.tryLock(WAIT_MS, MILLISECONDS)));
        waiter.start();
        waiter.join();
        if ((Boolean) call(lock, "isHeldByCurrentThread")) lock.unlock();
      }
    } finally {
      call(client, "shutdown");
    }
  }

  private static void useTemplate(String client, Driver.Node server) throws Exception {
    String spring = "org.springframework.data.redis.";
    Object connections =
        create(spring + "connection." + client.toLowerCase(Locale.ROOT) + "." + client + "ConnectionFactory",
            create(spring + "connection.RedisStandaloneConfiguration", server.host, server.port));
    call(connections, "afterPropertiesSet");
    try {
      Object template = create(spring + "core.StringRedisTemplate", connections);
      Object values = call(template, "opsForValue");
      call(values, "setIfAbsent", KEY, "token", Duration.ofMillis(WAIT_MS));
      call(values, "get", KEY);
      Object script = create(spring + "core.script.DefaultRedisScript", DELETE, Long.class);
      call(template, "execute", script, List.of(KEY), new Object[] {"token"});
    } finally {
      call(connections, "destroy");
    }
  }

  /** Calls the first public constructor that accepts these arguments. */
  private static Object create(String type, Object... arguments) throws Exception {
    for (var constructor : Class.forName(type).getConstructors()) {
      try {
        return constructor.newInstance(arguments);
      } catch (IllegalArgumentException isAnotherOverload) {
        continue;
      }
    }
    throw new NoSuchMethodException(type);
  }

  /**
   * Calls the first public method of an object or a class that accepts these arguments. The host
   * cannot link to a library.
   */
  private static Object call(Object target, String name, Object... arguments) throws Exception {
    for (var method : (target instanceof Class<?> type ? type : target.getClass()).getMethods()) {
      if (!method.getName().equals(name) || !method.trySetAccessible()) continue;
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
