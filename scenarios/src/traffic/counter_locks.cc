#include "scenarios/src/traffic/counter_locks.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>

#include "reports/text/plain_text.h"
#include "scenarios/src/traffic/calls.h"

namespace holdfast::traffic {
namespace {

// Returns true for a Redis command that has no time in its arguments or its reply. Even a year has
// four digits.
bool is_timeless(const Call& call) {
  static const RE2 time(R"(\d{4})"), plain_reply(R"([A-Za-z]*|-?\d{1,3})");
  const auto has_time = [](const std::string& word) { return RE2::PartialMatch(word, time); };
  return call.kind == Call::Kind::redis && RE2::FullMatch(call.result, plain_reply) &&
         std::none_of(call.words.begin() + (is_script(call) ? 2 : 1), call.words.end(), has_time);
}

// Returns true if time alone may change a reply: a key has yet to expire, or a command or a script
// may read the server's clock.
bool depends_on_server_time(const Traffic& traffic) {
  static const RE2 clock(R"((?i)\b(time|idletime|fcall)\b)", RE2::Latin1);
  const auto reads_clock = [](const Call& call) {
    return call.kind == Call::Kind::redis && RE2::PartialMatch(call.exact, clock);
  };
  const auto will_expire = [](const Span& key) { return key.end == kNever && key.ttl > 0; };
  return std::ranges::any_of(traffic.calls, reads_clock) ||
         std::ranges::any_of(traffic.spans, will_expire);
}

// Returns true if the next change of `key` by the same request is another command.
bool is_changed_again(const Call& change, const std::string& key) {
  const std::vector<const Call*>& calls = change.request->calls;
  const auto next =
      std::find_if(std::ranges::upper_bound(calls, change.sent, {}, &Call::sent), calls.end(),
                   [&](const Call* call) { return call->changed_keys.contains(key); });
  return next != calls.end() && (*next)->exact != change.exact;
}

// Returns the last change of `key` by the crashed program up to its crash, or null.
const Call* change_before(const history::Event& crash, const Traffic& traffic,
                          const std::string& key) {
  const auto found =
      std::find_if(traffic.calls.rbegin(), traffic.calls.rend(), [&](const Call& one) {
        return one.sent <= crash.at && one.request->actor == crash.actor &&
               one.changed_keys.contains(key);
      });
  return found == traffic.calls.rend() ? nullptr : &*found;
}

// Returns the crash of a program, if that is the only fault after the start. Otherwise another
// fault may have left the lock taken, and the result is null.
const history::Event* sole_crash(const history::History& history) {
  using history::Event, history::Kind;
  const auto is_fault = [](const Event& one) { return one.is(Kind::fault_fired) && one.at > 0; };
  const auto crash = std::ranges::find(history.events, Kind::process_crashed, &Event::kind);
  if (crash == history.events.end()) return nullptr;
  return std::ranges::count_if(history.events, is_fault) <= (crash->at > 0 ? 1 : 0) ? &*crash
                                                                                    : nullptr;
}

}  // namespace

std::vector<const Call*> possible_counter_acquires(const Traffic& traffic) {
  std::set<std::string> keys;
  for (const Span& span : traffic.spans) {
    if (span.ttl == 0 && !span.is_lock) keys.insert(span.key);
  }

  std::map<std::string, std::vector<const Call*>> uses;
  std::vector<const Call*> found;
  for (const Call& call : traffic.calls) {
    const auto is_taken = [&](const std::string& key) {
      return keys.contains(key) && is_changed_again(call, key);
    };
    if (!is_timeless(call) || std::ranges::none_of(call.changed_keys, is_taken)) continue;
    std::vector<const Call*>& same = uses[call.exact];
    same.push_back(&call);
    if (same.size() == 2) found.push_back(same.front());
  }
  return found;
}

std::optional<Misuse> find_stuck_counter(const TappedRun& run,
                                         const std::function<TappedRun()>& calm) {
  const history::Event* const crash = sole_crash(run.history);
  if (crash == nullptr || run.traffic.calls.empty()) return {};
  const Nanos since = run.traffic.calls.back().sent - kLastingOutage;
  if (since < crash->at || works_after(run, since)) return {};
  if (depends_on_server_time(run.traffic)) return {};

  // In the first half of the outage, the crashed program may still be starting.
  const Nanos settled = since + kLastingOutage / 2;
  std::vector<const Call*> polls;
  for (const Call& call : run.traffic.calls) {
    if (call.sent > settled && !call.name.empty()) polls.push_back(&call);
  }
  if (polls.empty()) return {};

  for (const Span& span : run.traffic.spans) {
    const auto asks_for_key = [&](const Call* poll) {
      return is_timeless(*poll) && std::ranges::count(poll->words, span.key) > 0;
    };
    if (span.end != kNever || !std::ranges::all_of(polls, asks_for_key)) continue;
    const Call* const acquire = change_before(*crash, run.traffic, span.key);
    if (acquire == nullptr || !works_after(calm(), settled)) continue;
    const Call* const usual = change_before(*crash, calm().traffic, span.key);
    if (usual == nullptr || !is_changed_again(*usual, span.key)) continue;

    return Misuse{
        history::Pattern::no_ttl,
        acquire,
        fmt::format("The crash came between two changes of {}. No job ran in the last {}, "
                    "and the copies kept asking for that key. Holdfast did not wait for a later "
                    "clean-up; if you have one, accept this finding.",
                    span.key, report::span(kLastingOutage)),
        {{acquire, acquire}, {polls.front(), polls.front()}}};
  }
  return {};
}

}  // namespace holdfast::traffic
