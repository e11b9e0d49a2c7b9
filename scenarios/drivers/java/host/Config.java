package holdfast;

import com.google.gson.JsonElement;
import com.google.gson.JsonPrimitive;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * The scenario's lock settings. A driver accepts the options that its describe() reads. The methods
 * throw IllegalArgumentException for a value of another kind.
 */
public final class Config {
  public long ttlMs;
  public long retryMs;
  public boolean watchdog;
  public int permits;
  public int nodeCount;
  public boolean sentinel;
  public boolean cluster;

  private Map<String, JsonElement> options;
  final transient Set<String> accepted = new TreeSet<>();

  public boolean flag(String name, boolean fallback) {
    var value = option(name, "a boolean", JsonPrimitive::isBoolean);
    return value == null ? fallback : value.getAsBoolean();
  }

  /** Returns an integer from 0 to 999,999,999. */
  public int number(String name, int fallback) {
    var value = option(name, "a whole number", given -> given.toString().matches("\\d{1,9}"));
    return value == null ? fallback : value.getAsInt();
  }

  /** Returns one of the words. The first is the default. */
  public String choice(String name, String... words) {
    var all = List.of(words);
    var value = option(name, "one of " + all, given -> all.contains(given.getAsString()));
    return value == null ? words[0] : value.getAsString();
  }

  private JsonPrimitive option(String name, String expected, Predicate<JsonPrimitive> isValid) {
    accepted.add(name);
    JsonElement value = options.get(name);
    if (value == null) return null;
    if (value instanceof JsonPrimitive primitive && isValid.test(primitive)) return primitive;
    throw new IllegalArgumentException(
        "the option " + name + " must be " + expected + ", not " + value);
  }
}
