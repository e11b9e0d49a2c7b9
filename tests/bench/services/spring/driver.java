// Creates the whole Spring context, without its HTTP server, and calls its lock.
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import shop.ShopApplication;
import shop.locks.DistributedLock;

class ShopDriver {
  final DistributedLock lock = new SpringApplicationBuilder(ShopApplication.class)
      .web(WebApplicationType.NONE).run().getBean(DistributedLock.class);

  void hold(String key, Runnable job) throws Exception {
    lock.withLock(key, job);
  }
}
