import static java.util.concurrent.TimeUnit.MILLISECONDS;

import holdfast.Config;
import holdfast.Driver;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URLEncoder;
import java.util.List;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryUntilElapsed;

/** Curator's InterProcessMutex on ZooKeeper. The TTL is the session timeout. */
class CuratorDriver implements Driver {
  private final Set<Runnable> holders = ConcurrentHashMap.newKeySet();
  private CuratorFramework client;
  private boolean fencing;
  private boolean listen;

  @Override
  public Description describe(Config config) {
    if (!config.watchdog) {
      throw new IllegalArgumentException("a session is always renewed; set \"watchdog\": true");
    }
    if (config.ttlMs < 400 || config.ttlMs > 86_400_000) {
      throw new IllegalArgumentException("the servers refuse a session timeout of " + config.ttlMs
          + " ms; set \"ttl\" between 400ms and 24h");
    }
    fencing = config.flag("fencing", true);
    listen = config.flag("listen", true);

    var description = new Description("until_lost", null, Feature.MULTIPLE_NODES, Feature.WATCHDOG);
    description.backend = "zookeeper";
    description.versions.put("curator", version());
    return description;
  }

  @Override
  public void connect(Config config, List<Node> nodes) throws Exception {
    int ttlMs = (int) config.ttlMs;
    client = CuratorFrameworkFactory.builder()
                 .connectString(String.join(",", nodes.stream().map(Node::address).toList()))
                 .ensembleTracker(false) // The servers' own addresses would bypass the faults.
                 .sessionTimeoutMs(ttlMs)
                 .connectionTimeoutMs(ttlMs)
                 .retryPolicy(new RetryUntilElapsed(ttlMs, (int) config.retryMs))
                 .build();
    // Curator's manual says that a lock is uncertain from the state SUSPENDED on.
    client.getConnectionStateListenable().addListener((source, state) -> {
      if (listen && !state.isConnected()) holders.forEach(Runnable::run);
    });
    client.start();
    client.blockUntilConnected();
    // Load the classes before the scenario's time starts.
    var key = List.of("warm-up-" + ProcessHandle.current().pid());
    acquire(new Request(key, false, 0, ttlMs, ttlMs, 0, () -> {}, null)).release.close();
  }

  @Override
  public Lease acquire(Request request) throws Exception {
    Runnable onLost = request.onLost();
    var mutex = new InterProcessMutex(client, "/locks/" + URLEncoder.encode(request.key(), "UTF-8")) {
      // The id of the transaction that created the holder's node is the fencing token.
      long creationZxid() throws Exception {
        var node = client.checkExists().forPath(getLockPath());
        if (node == null) throw new IllegalStateException("the session has already expired");
        return node.getCzxid();
      }
    };
    if (!mutex.acquire(request.waitMs(), MILLISECONDS)) return null;
    holders.add(onLost);
    if (listen && !client.getZookeeperClient().isConnected()) onLost.run();
    var lease = new Lease(() -> {
      holders.remove(onLost);
      mutex.release();
    });
    try {
      lease.fencingToken = fencing ? mutex.creationZxid() : null;
      return lease;
    } catch (Exception error) {
      lease.release.close();
      throw error;
    }
  }

  private static String version() {
    var path = "/META-INF/maven/org.apache.curator/curator-recipes/pom.properties";
    try (var file = InterProcessMutex.class.getResourceAsStream(path)) {
      var properties = new Properties();
      properties.load(file);
      return properties.getProperty("version");
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }
}
