package holdfast;

import com.google.gson.JsonObject;
import java.util.List;
import java.util.Map;

/** Adapts a lock library to Holdfast. All calls come from one thread. */
public interface Driver {
  /** The scenario's lock settings. */
  record Config(long ttlMs, long retryMs, boolean watchdog, int nodeCount, JsonObject options) {
    /** Returns a boolean option. Throws IllegalArgumentException if it has another type. */
    public boolean flag(String name, boolean fallback) {
      var value = options.get(name);
      if (value == null) return fallback;
      if (value.isJsonPrimitive() && value.getAsJsonPrimitive().isBoolean()) {
        return value.getAsBoolean();
      }
      throw new IllegalArgumentException("the option " + name + " must be a boolean, not " + value);
    }
  }

  /** The fields of the handshake. The claim is "none" or "until_lost". */
  record Description(
      String backend, String claim, Map<String, String> versions, List<String> options) {}

  /** An acquired lock. Each token may be null. The release fails by throwing. */
  record Lease(AutoCloseable release, String token, Long fencingToken) {}

  /** Throws IllegalArgumentException, with the fix as its message, to reject the settings. */
  Description describe(Config config);

  /** Creates the library's client. Each address is "host:port". */
  void connect(Config config, List<String> addresses) throws Exception;

  /** Returns null after waitMs without the lock. Any thread may report a loss with onLost. */
  Lease acquire(String key, long waitMs, Runnable onLost) throws Exception;
}
