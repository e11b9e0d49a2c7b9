// LMOVE, RPOPLPUSH and LPOS.
#include <algorithm>
#include <cstdlib>
#include <limits>

#include "sim/redis/commands/command.h"
#include "sim/redis/commands/list_ends.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

void move_item(Execution& run, End from, End to) {
  Entry* source = nullptr;
  Entry* target = nullptr;
  if (!run.find(run[1], ValueType::list, source) || source == nullptr) return;
  if (!run.find(run[2], ValueType::list, target)) return;
  run.bulk(end_item(*source, from));
  drop_end(*source, from);
  Entry& destination = run.data.find_or_create(run[2], ValueType::list);
  push_item(run, destination, to, run.reply.text);
  run.data.signal_modified(destination, EventClass::list, push_event(to));
  run.data.collection_modified(*source, EventClass::list, pop_event(from));
  run.propagate_verbatim();
}

void lmove(Execution& run) {
  End from = End::head;
  End to = End::head;
  if (read_end(run, 3, from) && read_end(run, 4, to)) move_item(run, from, to);
}
void rpoplpush(Execution& run) { move_item(run, End::tail, End::head); }

struct LposOptions {
  std::int64_t rank = 1;        // Which match to start at. A negative rank searches from the tail.
  std::int64_t count = -1;      // Number of matches: 0 for all, -1 for a single integer reply.
  std::int64_t max_length = 0;  // Maximum number of items to compare, or 0 for all.
};

bool read_lpos_options(Execution& run, LposOptions& options) {
  constexpr std::int64_t kMax = std::numeric_limits<std::int64_t>::max();
  for (std::size_t i = 3; i < run.size(); i += 2) {
    const bool has_value = i + 1 < run.size();
    if (has_value && equals_lowercase(run[i], "rank")) {
      if (!run.integer(i + 1, options.rank)) return false;
      if (options.rank != 0) continue;
      run.error(
          "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
          "use negative to start from the end of the list");
      return false;
    }
    if (has_value && equals_lowercase(run[i], "count")) {
      if (run.integer_between(i + 1, 0, kMax, options.count, "ERR COUNT can't be negative"))
        continue;
      return false;
    }
    if (has_value && equals_lowercase(run[i], "maxlen")) {
      if (run.integer_between(i + 1, 0, kMax, options.max_length, "ERR MAXLEN can't be negative"))
        continue;
      return false;
    }
    run.syntax_error();
    return false;
  }
  return true;
}

void lpos(Execution& run) {
  LposOptions options;
  Entry* entry = nullptr;
  if (!read_lpos_options(run, options)) return;
  if (!run.read(run[1], ValueType::list, entry)) return;
  const bool one = options.count == -1;
  if (!one) run.array();
  const std::int64_t length = list_length(entry);
  // INT64_MIN cannot be negated. Redis skips no matches in that case.
  const bool smallest = options.rank == std::numeric_limits<std::int64_t>::min();
  std::int64_t skip = smallest ? 0 : std::abs(options.rank) - 1;
  const std::int64_t limit =
      options.max_length == 0 ? length : std::min<std::int64_t>(length, options.max_length);
  std::int64_t found = 0;
  for (std::int64_t i = 0; i < limit; ++i) {
    const std::int64_t at = options.rank < 0 ? length - 1 - i : i;
    if (entry->value.list[static_cast<std::size_t>(at)] != run[2]) continue;
    if (skip-- > 0) continue;
    if (one) return run.number(at);
    run.reply.elements.push_back(Reply::number(at));
    if (++found == options.count) return;
  }
}

constexpr CommandSpec kListMoveCommands[] = {
    {"lmove", 5, kWrites | kDenyOom, 1, 2, 1, lmove},
    {"rpoplpush", 3, kWrites | kDenyOom, 1, 2, 1, rpoplpush},
    {"lpos", -3, kReads, 1, 1, 1, lpos},
};

}  // namespace

std::span<const CommandSpec> list_move_commands() { return kListMoveCommands; }

}  // namespace holdfast::sim::redis
