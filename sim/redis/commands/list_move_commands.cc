// LMOVE, RPOPLPUSH and LPOS.
#include <algorithm>
#include <cstdlib>
#include <limits>

#include "sim/redis/commands/command.h"
#include "sim/redis/commands/list_ends.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

bool move_item(Execution& run, End from, End to) {
  Entry* source = run.find(run[1], ValueType::list);
  if (source == nullptr) return false;
  Entry& destination = run.find_or_create(run[2], ValueType::list);
  run.bulk(end_item(*source, from));
  drop_end(*source, from);
  push_item(run, destination, to, run.reply.text);
  run.data.signal_modified(destination, EventClass::list, push_event(to));
  run.data.collection_modified(*source, EventClass::list, pop_event(from));
  return true;
}

namespace {

void lmove(Execution& run) {
  if (move_item(run, read_end(run[3]), read_end(run[4]))) run.propagate_verbatim();
}

void rpoplpush(Execution& run) {
  if (move_item(run, End::tail, End::head)) run.propagate_verbatim();
}

struct LposOptions {
  std::int64_t rank = 1;        // Which match to start at. A negative rank searches from the tail.
  std::int64_t count = -1;      // Number of matches: 0 for all, -1 for a single integer reply.
  std::int64_t max_length = 0;  // Maximum number of items to compare, or 0 for all.
};

LposOptions read_lpos_options(Execution& run) {
  LposOptions options;
  for (std::size_t i = 3; i < run.size(); i += 2) {
    if (i + 1 == run.size()) throw CommandError(kSyntaxError);
    if (equals_lowercase(run[i], "rank")) {
      options.rank = run.integer(i + 1);
      if (options.rank != 0) continue;
      throw CommandError(
          "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
          "use negative to start from the end of the list");
    } else if (equals_lowercase(run[i], "count")) {
      options.count = run.non_negative(i + 1, "ERR COUNT can't be negative");
    } else if (equals_lowercase(run[i], "maxlen")) {
      options.max_length = run.non_negative(i + 1, "ERR MAXLEN can't be negative");
    } else {
      throw CommandError(kSyntaxError);
    }
  }
  return options;
}

void lpos(Execution& run) {
  const LposOptions options = read_lpos_options(run);
  const Entry* entry = run.read(run[1], ValueType::list);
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
