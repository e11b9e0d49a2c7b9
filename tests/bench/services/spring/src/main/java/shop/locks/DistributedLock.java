package shop.locks;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.time.Duration;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.client.RedisException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Locks that all instances of the shop share. */
public class DistributedLock {
  private static final Logger log = LoggerFactory.getLogger(DistributedLock.class);

  private final RedissonClient redisson;
  private final Duration leaseTime;
  private final Duration waitTime;

  public DistributedLock(RedissonClient redisson, Duration leaseTime, Duration waitTime) {
    this.redisson = redisson;
    this.leaseTime = leaseTime;
    this.waitTime = waitTime;
  }

  /** Runs the job under the lock. Throws IllegalStateException if the lock stays taken. */
  public void withLock(String name, Runnable job) throws InterruptedException {
    RLock lock = redisson.getLock("lock:" + name);
    if (!lock.tryLock(waitTime.toMillis(), leaseTime.toMillis(), MILLISECONDS)) {
      throw new IllegalStateException("the lock " + name + " is taken");
    }

    try {
      job.run();
    } finally {
      try {
        lock.unlock();
      } catch (IllegalMonitorStateException | RedisException failure) {
        log.warn("could not release the lock {}", name);
      }
    }
  }
}
