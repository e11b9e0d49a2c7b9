package holdfast;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;

/** Speaks the wire protocol for a Driver. launch.sh connects stdin and stdout to Holdfast. */
public final class Host {
  private final Gson gson = new Gson();
  private final PrintStream channel = new PrintStream(System.out, true, UTF_8);
  private final Map<Long, Driver.Lease> leases = new HashMap<>();
  private final Driver driver;
  private Driver.Config config;

  private Host(Driver driver) {
    this.driver = driver;
  }

  /** Serves one client. Ends the process when Holdfast disconnects, even if a call hangs. */
  public static void serve(Driver driver) {
    var host = new Host(driver);
    System.setOut(System.err);
    var caller = Executors.newSingleThreadExecutor();
    for (var lines = new Scanner(System.in, UTF_8); lines.hasNextLine();) {
      var message = JsonParser.parseString(lines.nextLine()).getAsJsonObject();
      caller.execute(() -> host.handle(message));
    }
    Runtime.getRuntime().halt(0);
  }

  private void send(String type, Object fields) {
    var message = gson.toJsonTree(fields).getAsJsonObject();
    message.addProperty("type", type);
    channel.print(message + "\n");
  }

  private void handle(JsonObject message) {
    try {
      String type = message.get("type").getAsString();
      switch (type) {
        case "hello" -> hello(message);
        case "start" -> start(message);
        default -> call(type, message.get("id").getAsLong(), message);
      }
    } catch (Exception | Error failure) {
      failure.printStackTrace();
      send("error", Map.of("message", failure.toString()));
    }
  }

  private void hello(JsonObject hello) {
    config = new Driver.Config(hello.get("ttl_ms").getAsLong(), hello.get("retry_ms").getAsLong(),
        hello.get("watchdog").getAsBoolean(), hello.get("node_count").getAsInt(),
        hello.getAsJsonObject("options"));
    try {
      if (hello.get("sentinel").getAsBoolean()) {
        throw new IllegalArgumentException("Java drivers lack Sentinel; remove \"sentinels\"");
      }
      var reply = gson.toJsonTree(driver.describe(config)).getAsJsonObject();
      reply.addProperty("protocol", 1);
      send("hello", reply);
    } catch (IllegalArgumentException reason) {
      send("unsupported", Map.of("message", reason.getMessage()));
    }
  }

  private void start(JsonObject start) throws Exception {
    var addresses = new ArrayList<String>();
    for (var element : start.getAsJsonArray("nodes")) {
      var node = element.getAsJsonObject();
      addresses.add(node.get("host").getAsString() + ":" + node.get("port"));
    }
    driver.connect(config, addresses);
    send("started", Map.of());
  }

  private void call(String type, long id, JsonObject call) {
    var reply = new HashMap<String, Object>(Map.of("id", id));
    var lost = new CompletableFuture<Void>();
    try {
      if (type.equals("acquire")) {
        var lease = driver.acquire(call.get("key").getAsString(), call.get("wait_ms").getAsLong(),
            () -> lost.complete(null));
        reply.put("ok", lease != null);
        if (lease != null) {
          leases.put(id, lease);
          reply.put("token", lease.token());
          reply.put("fencing_token", lease.fencingToken());
        }
      } else if (type.equals("release")) {
        leases.remove(call.get("lock").getAsLong()).release().close();
        reply.put("ok", true);
      } // A reply to "held" without "ok" means held until lost.
    } catch (Exception error) {
      reply.put("ok", false);
      reply.put("error", error.toString());
    }
    send("return", reply);
    // Holdfast learns of the lock from the reply, so an earlier loss is sent after that.
    if (leases.containsKey(id)) lost.thenRun(() -> send("lost", Map.of("lock", id)));
  }
}
