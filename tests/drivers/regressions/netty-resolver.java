// Redisson with its default resolver, which sends DNS queries itself instead of asking the JDK.
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import holdfast.Config;
import holdfast.Driver;
import java.util.List;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;

class NettyResolver implements Driver, AutoCloseable {
  private RedissonClient client;

  public Description describe(Config config) {
    return new Description("none", "limited", Feature.WATCHDOG, Feature.SENTINEL, Feature.CLUSTER);
  }

  public void connect(Config config, List<Node> nodes) {
    var settings = new org.redisson.config.Config().setLockWatchdogTimeout(config.ttlMs);
    Node node = nodes.get(0);
    if (node.sentinels != null) {
      var servers = settings.useSentinelServers().setMasterName(node.master);
      node.sentinels.forEach(one -> servers.addSentinelAddress("redis://" + one.address()));
    } else if (node.cluster != null) {
      var servers = settings.useClusterServers().addNodeAddress("redis://" + node.address());
      node.cluster.forEach(one -> servers.addNodeAddress("redis://" + one.address()));
    } else {
      settings.useSingleServer().setAddress("redis://" + node.address());
    }
    client = Redisson.create(settings);
  }

  public Lease acquire(Request request) throws InterruptedException {
    RLock lock = client.getLock(request.key());
    return lock.tryLock(request.waitMs(), MILLISECONDS) ? new Lease(lock::unlock) : null;
  }

  public void close() {
    client.shutdown();
  }
}
