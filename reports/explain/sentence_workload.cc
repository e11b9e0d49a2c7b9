// Sentences about what a workload declares of its guarded resources.
#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "reports/explain/sentence.h"
#include "reports/explain/words.h"

namespace holdfast::report {
namespace {

using check::Invariant;
using check::Witness;
using history::Kind;

std::string lost_update(const Record& record, const Witness& witness) {
  const std::string who = actor_name(record.history, witness.first_actor);
  return fmt::format("At {} {} overwrote {}, which {} had changed since {} had read it",
                     seconds(witness.overlap.begin), who,
                     resource_name(record.history, witness.resource),
                     actor_name(record.history, witness.second_actor), who);
}

const history::Workload* workload_of(const Record& record, const Witness& witness) {
  for (const history::Workload& workload : record.history.setup.workloads) {
    if (workload.resource == witness.resource) return &workload;
  }
  return nullptr;
}

std::string oversold(const Record& record, const Witness& witness) {
  const history::Workload* stock = workload_of(record, witness);
  return fmt::format(
      "At {} {} sold one more of {} than there were ({})", seconds(witness.overlap.begin),
      actor_name(record.history, witness.first_actor),
      resource_name(record.history, witness.resource), stock == nullptr ? 0 : stock->start);
}

// What its last accepted write left in it.
std::int64_t balance(const Record& record, const history::Workload& account) {
  std::int64_t value = account.start;
  for (const history::Event& e : record.history.events) {
    const bool written = e.kind == Kind::access_executed && (e.flag & 3) == 3;
    if (written && e.resource == account.resource) value = e.a;
  }
  return value;
}

std::string sum(const Record& record, const Witness& witness) {
  std::int64_t start = 0;
  std::int64_t end = 0;
  std::vector<std::string> names;
  for (const history::Workload& account : record.history.setup.workloads) {
    if (!account.sum) continue;
    start += account.start;
    end += balance(record, account);
    names.push_back(resource_name(record.history, account.resource));
  }
  return fmt::format(
      "When everybody was done {} held {} together, not {} as at the start; the last write was "
      "{}'s to {} at {}",
      listed(names), end, start, actor_name(record.history, witness.first_actor),
      resource_name(record.history, witness.resource), seconds(witness.overlap.begin));
}

std::string runs_once(const Record& record, const Witness& witness) {
  const auto& events = record.history.events;
  const auto run =
      std::find_if(witness.events.begin(), witness.events.end(), [&](EventIndex index) {
        return index < events.size() && events[index].kind == Kind::access_executed;
      });
  if (run == witness.events.end()) {
    return fmt::format("{} ran again at {}", resource_name(record.history, witness.resource),
                       seconds(witness.overlap.begin));
  }
  const history::Event& first = record.event(*run);
  return fmt::format("{} ran at {} by {}, and again at {} by {}",
                     resource_name(record.history, witness.resource), seconds(first.at),
                     actor_name(record.history, first.actor), seconds(witness.overlap.begin),
                     actor_name(record.history, witness.first_actor));
}

}  // namespace

std::string sentence_of_workload(const Record& record, Invariant invariant,
                                 const Witness& witness) {
  switch (invariant) {
    case Invariant::lost_update:
      return lost_update(record, witness);
    case Invariant::oversold:
      return oversold(record, witness);
    case Invariant::sum:
      return sum(record, witness);
    default:
      return runs_once(record, witness);
  }
}

}  // namespace holdfast::report
