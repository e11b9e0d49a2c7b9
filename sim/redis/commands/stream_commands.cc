// Stream commands. BullMQ keeps its events in a stream, and RQ the results of its jobs.
#include <algorithm>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

#include "sim/redis/commands/command.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

constexpr std::uint64_t kMaxSequence = std::numeric_limits<std::uint64_t>::max();
constexpr std::int64_t kMaxCount = std::numeric_limits<std::int64_t>::max();

StreamId read_id(std::string_view text, std::uint64_t sequence = 0) {
  if (const auto id = parse_stream_id(text, sequence)) return *id;
  throw CommandError("ERR Invalid stream ID specified as stream command argument");
}

// -- Adding and removing entries

// The options of XADD and XTRIM.
struct StreamOptions {
  std::optional<std::int64_t> max_length;
  std::optional<StreamId> min_id;
  std::optional<std::int64_t> limit;  // The most entries to remove; 0 means no limit.
  bool approximate = false;
  bool creates_key = true;
  std::size_t end = 2;  // Index of the first argument after the options.

  bool trims() const { return max_length || min_id; }
};

// Parses MAXLEN or MINID, and moves options.end to the threshold.
void read_threshold(const Execution& run, StreamOptions& options) {
  if (options.trims()) {
    throw CommandError(
        "ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
  }

  std::size_t& at = options.end;
  const bool by_length = equals_lowercase(run[at++], "maxlen");
  if (at + 1 < run.size() && (run[at] == "~" || run[at] == "=")) {
    options.approximate = run[at++] == "~";
  }
  if (by_length) {
    options.max_length = run.integer(at);
    if (*options.max_length < 0) throw CommandError("ERR The MAXLEN argument must be >= 0.");
  } else {
    options.min_id = read_id(run[at]);
  }
}

// Parses arguments up to the first that is not an option.
StreamOptions read_stream_options(const Execution& run) {
  StreamOptions options;
  for (std::size_t& at = options.end; at < run.size(); ++at) {
    const std::string name = to_lower(run[at]);
    const bool has_value = at + 1 < run.size();
    if (has_value && (name == "maxlen" || name == "minid")) {
      read_threshold(run, options);
    } else if (has_value && name == "limit") {
      options.limit = run.integer(++at);
      if (*options.limit < 0) throw CommandError("ERR The LIMIT argument must be >= 0.");
    } else if (name == "nomkstream" && run.spec.name == "xadd") {
      options.creates_key = false;
    } else if (name == "keepref" || name == "delref" || name == "acked") {
      run.reject_unsimulated("consumer groups");
    } else {
      break;
    }
  }
  return options;
}

void check_limit(const StreamOptions& options) {
  const std::string error = "ERR syntax error, LIMIT cannot be used without ";
  if (options.limit > 0 && !options.trims()) {
    throw CommandError(error + "specifying a trimming strategy");
  }
  if (options.limit && !options.approximate) throw CommandError(error + "the special ~ option");
}

// Removes the oldest entries, and returns their number.
std::int64_t trim_stream(Stream& stream, const StreamOptions& options) {
  auto& entries = stream.entries;
  const auto max_length = static_cast<std::size_t>(options.max_length.value_or(kMaxCount));
  std::size_t count = entries.size() - std::min(entries.size(), max_length);
  if (options.min_id) count = stream.count_below(*options.min_id);

  if (options.approximate) {
    constexpr std::int64_t kDefaultLimit = 10'000;  // Redis uses 100 * stream-node-max-entries.
    const auto limit = static_cast<std::size_t>(options.limit.value_or(kDefaultLimit));
    if (limit > 0) count = std::min(count, limit);
    if (count < entries.size()) count = stream.count_below(entries[count].node);
  }
  entries.erase(entries.begin(), entries.begin() + static_cast<std::ptrdiff_t>(count));
  return static_cast<std::int64_t>(count);
}

// Begins the command to propagate. It trims to the exact length, because a replica's nodes may
// differ. Returns null if there is no replica or AOF.
Command* propagate_with_length(Execution& run, const Stream& stream, std::int64_t changes) {
  Command* effect = run.propagate_as(changes);
  if (effect == nullptr) return nullptr;
  return &effect->add(run[0]).add(run[1]).add("MAXLEN").add(std::to_string(stream.entries.size()));
}

// The IDs that the ID argument of XADD permits: one for "5-1", many for "5-*" and "*".
struct IdRange {
  StreamId lowest = 0;
  StreamId highest = kMaxStreamId;
};

IdRange read_new_id(const Execution& run, std::string_view text) {
  if (text == "*") return {static_cast<StreamId>(run.data.command_ms()) << 64, kMaxStreamId};
  const bool any_sequence = text.ends_with("-*") && text.find('-') == text.size() - 2 &&
                            (run.process.version().missing_commands & kSince70) == 0;
  if (any_sequence) text.remove_suffix(2);
  return {read_id(text), read_id(text, any_sequence ? kMaxSequence : 0)};
}

void xadd(Execution& run) {
  const StreamOptions options = read_stream_options(run);
  const IdRange ids = options.end < run.size() ? read_new_id(run, run[options.end]) : IdRange();
  check_limit(options);
  const std::size_t first = options.end + 1;
  if (first >= run.size() || (run.size() - first) % 2 != 0) return run.wrong_arity();
  if (ids.highest == 0) return run.error("ERR The ID specified in XADD must be greater than 0-0");
  if (!options.creates_key && run.find(run[1], ValueType::stream) == nullptr) return;

  Entry& entry = run.find_or_create(run[1], ValueType::stream);
  Stream& stream = entry.value.stream;
  if (stream.last_id == kMaxStreamId) {
    return run.error("ERR The stream has exhausted the last possible ID, unable to add more items");
  }
  if (stream.last_id >= ids.highest) {
    return run.error(
        "ERR The ID specified in XADD is equal or smaller than the target stream top item");
  }

  std::vector<std::string> words;
  for (std::size_t i = first; i < run.size(); ++i) words.emplace_back(run[i]);
  stream.append(std::max(ids.lowest, stream.last_id + 1), std::move(words));
  const std::int64_t removed = trim_stream(stream, options);
  run.data.collection_modified(entry, EventClass::stream, "xadd");
  if (removed > 0) run.data.notify_event(entry, EventClass::stream, "xtrim");

  run.bulk(stream_id_text(stream.last_id));
  if (Command* effect = propagate_with_length(run, stream, 1)) {
    effect->add(run.reply.text);
    for (std::size_t i = first; i < run.size(); ++i) effect->add(run[i]);
  }
}

void xtrim(Execution& run) {
  const StreamOptions options = read_stream_options(run);
  if (options.end < run.size()) return run.syntax_error();
  check_limit(options);

  Entry* entry = run.find(run[1], ValueType::stream);
  const std::int64_t removed = entry == nullptr ? 0 : trim_stream(entry->value.stream, options);
  run.number(removed);
  if (removed == 0) return;
  run.data.collection_modified(*entry, EventClass::stream, "xtrim");
  propagate_with_length(run, entry->value.stream, removed);
}

void xdel(Execution& run) {
  Entry* entry = run.find(run[1], ValueType::stream);
  if (entry == nullptr) return run.number(0);
  std::vector<StreamId> ids;  // An invalid ID must fail the command before it deletes anything.
  for (std::size_t i = 2; i < run.size(); ++i) ids.push_back(read_id(run[i]));

  const auto removed = static_cast<std::int64_t>(std::erase_if(
      entry->value.stream.entries,
      [&ids](const StreamEntry& each) { return std::ranges::find(ids, each.id) != ids.end(); }));
  run.number(removed);
  if (removed == 0) return;
  run.data.collection_modified(*entry, EventClass::stream, "xdel");
  run.propagate_verbatim(removed);
}

// -- Reading entries

// Returns up to `count` entries within `ids`, as [[id, [field, value, ...]], ...].
Reply entries_reply(const Stream& stream, IdRange ids, std::int64_t count, bool reverse) {
  const std::size_t first = stream.count_below(ids.lowest);
  const std::size_t end = stream.has_entry_after(ids.highest) ? stream.count_below(ids.highest + 1)
                                                              : stream.entries.size();

  Reply all = Reply::array({});
  for (std::size_t i = 0; first + i < end && std::cmp_less(i, count); ++i) {
    const StreamEntry& entry = stream.entries[reverse ? end - 1 - i : first + i];
    Reply words = Reply::array({});
    for (const std::string& word : entry.words) words.elements.push_back(Reply::bulk(word));
    all.elements.push_back(Reply::array({Reply::bulk(stream_id_text(entry.id)), std::move(words)}));
  }
  return all;
}

// Parses one end of an interval, and returns the outermost ID that it includes.
StreamId read_interval_end(std::string_view text, bool upper) {
  if (text == "-") return 0;
  if (text == "+") return kMaxStreamId;
  const bool exclusive = text.starts_with('(');
  const StreamId id = read_id(text.substr(exclusive ? 1 : 0), upper ? kMaxSequence : 0);
  if (!exclusive) return id;

  if (upper && id == 0) throw CommandError("ERR invalid end ID for the interval");
  if (!upper && id == kMaxStreamId) throw CommandError("ERR invalid start ID for the interval");
  return upper ? id - 1 : id + 1;
}

template <bool Reverse>
void xrange(Execution& run) {
  const IdRange ids{read_interval_end(run[Reverse ? 3 : 2], false),
                    read_interval_end(run[Reverse ? 2 : 3], true)};
  std::int64_t count = kMaxCount;
  for (std::size_t i = 4; i < run.size(); i += 2) {
    if (i + 1 == run.size() || !equals_lowercase(run[i], "count")) return run.syntax_error();
    count = run.integer(i + 1);
  }

  const Entry* entry = run.read(run[1], ValueType::stream);
  if (entry == nullptr) return run.array();
  if (count <= 0) return run.null_array();
  run.reply = entries_reply(entry->value.stream, ids, count, Reverse);
}

struct StreamRead {
  std::int64_t count = 0;                  // The most entries per key, unless it is 0 or less.
  std::optional<std::int64_t> timeout_ms;  // Set by BLOCK.
  std::vector<std::string_view> keys;
  std::vector<StreamId> after;  // For each key, the ID after which to read.
};

// Returns the error for unequal numbers of keys and IDs, which the versions word differently.
std::string unbalanced_streams(const VersionTraits& version) {
  const std::string name = (version.missing_commands & kSince72) != 0 ? "XREAD" : "'xread'";
  const std::string ids =
      (version.missing_commands & kSince84) != 0 || version.is_valkey() ? "ID" : "ID, '+',";
  return "ERR Unbalanced " + name + " list of streams: for each stream key an " + ids +
         " or '$' must be specified.";
}

// Parses the options of XREAD, and returns the index of the first key.
std::size_t read_xread_options(const Execution& run, StreamRead& read) {
  for (std::size_t i = 1; i + 1 < run.size(); i += 2) {
    if (equals_lowercase(run[i], "streams")) return i + 1;
    if (equals_lowercase(run[i], "count")) {
      read.count = run.integer(i + 1);
    } else if (!equals_lowercase(run[i], "block")) {
      break;
    } else if (run.in_script && !run.process.version().wait_in_scripts) {
      throw CommandError("ERR " + std::string(run[0]) +
                         " command is not allowed with BLOCK option from scripts");
    } else {
      read.timeout_ms = run.timeout_ms(i + 1);
    }
  }
  throw CommandError(kSyntaxError);
}

StreamRead read_xread(Execution& run) {
  StreamRead read;
  const std::size_t first = read_xread_options(run, read);
  if ((run.size() - first) % 2 != 0) throw CommandError(unbalanced_streams(run.process.version()));

  const std::size_t keys = (run.size() - first) / 2;
  for (std::size_t i = first; i < first + keys; ++i) {
    const Entry* entry = run.read(run[i], ValueType::stream);
    const StreamId last = entry == nullptr ? 0 : entry->value.stream.last_id;
    if (run[i + keys] == "+") run.reject_unsimulated("XREAD with the ID +");
    read.keys.push_back(run[i]);
    read.after.push_back(run[i + keys] == "$" ? last : read_id(run[i + keys]));
  }
  return read;
}

// Blocks the client. In the command to retry, "$" is replaced by the stream's current last ID,
// because "$" would skip the new entries at the time of the retry.
void block_for_entries(Execution& run, const StreamRead& read) {
  Command retry;
  for (std::size_t i = 0; i < run.size() - read.keys.size(); ++i) retry.add(run[i]);
  for (const StreamId id : read.after) retry.add(stream_id_text(id));

  run.deferred = true;
  run.server.dispatcher().block(run.session, run.spec, retry,
                                {ValueType::stream, read.keys, BlockedClients::retry_unchanged,
                                 *read.timeout_ms, read.after});
}

void xread(Execution& run) {
  const StreamRead read = read_xread(run);
  const std::int64_t count = read.count > 0 ? read.count : kMaxCount;
  std::vector<Reply>& found = run.reply.elements;
  for (std::size_t i = 0; i < read.keys.size(); ++i) {
    const Entry* entry = run.data.read(read.keys[i]);
    if (entry == nullptr || !entry->value.stream.has_entry_after(read.after[i])) continue;
    Reply entries = entries_reply(entry->value.stream, {read.after[i] + 1}, count, false);
    if (run.resp3()) {
      run.element(read.keys[i]);
      found.push_back(std::move(entries));
    } else {
      found.push_back(Reply::array({Reply::bulk(read.keys[i]), std::move(entries)}));
    }
  }

  if (!found.empty()) return run.resp3() ? run.map() : run.array();
  if (!read.timeout_ms || run.in_transaction || run.in_script) return run.null_array();
  block_for_entries(run, read);
}

constexpr CommandSpec kStreamCommands[] = {
    {"xadd", -5, kWrites | kDenyOom | kFast, 1, 1, 1, xadd},
    {"xtrim", -4, kWrites, 1, 1, 1, xtrim},
    {"xdel", -3, kWrites | kFast, 1, 1, 1, xdel},
    {"xlen", 2, kReads | kFast, 1, 1, 1, count_elements<ValueType::stream>},
    {"xrange", -4, kReads, 1, 1, 1, xrange<false>},
    {"xrevrange", -4, kReads, 1, 1, 1, xrange<true>},
    {"xread", -4, kReads | kBlocking | kStreamKeys, 0, 0, 0, xread},
};

}  // namespace

std::span<const CommandSpec> stream_commands() { return kStreamCommands; }

}  // namespace holdfast::sim::redis
