#include "scenarios/src/traffic/misuse.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "reports/text/plain_text.h"
#include "scenarios/src/traffic/calls.h"

namespace holdfast::traffic {
namespace {

using history::Pattern;

// Returns the request's last call that was sent by the time `at` and satisfies `is_wanted`, or
// null.
const Call* last_call(const Request& request, Nanos at, const auto& is_wanted) {
  const auto end = std::ranges::upper_bound(request.calls, at, {}, &Call::sent);
  const auto found = std::find_if(std::make_reverse_iterator(end), request.calls.rend(), is_wanted);
  return found == request.calls.rend() ? nullptr : *found;
}

bool covers(const Span& lock, const Work& work) {
  const bool is_own = lock.release != nullptr && lock.release->request == work.write->request;
  return lock.begin <= work.read->sent && work.end() <= (is_own ? lock.release->sent : lock.end);
}

// Returns `work` with its `lock` set. Prefers a lock that covers the work. Otherwise takes the
// request's latest lock, unless that was released before the work began. A lock that a background
// thread holds for the whole process, as in leader election, also counts.
Work with_lock(const Traffic& traffic, Work work) {
  const Request* const request = work.write->request;
  for (const Span* const lock : traffic.locks) {
    if (lock->begin > work.write->sent) break;
    const Request* const holder = lock->acquire->request;
    const bool is_for_process = holder->number == 0 && holder->actor == request->actor;
    if (holder != request && !is_for_process) continue;

    const bool is_over = lock->release != nullptr && lock->release->request == holder &&
                         lock->release->sent < work.read->sent;
    const bool has_better = work.lock != nullptr && covers(*work.lock, work);
    if (covers(*lock, work) || (holder == request && !has_better)) {
      work.lock = is_over ? nullptr : lock;
    }
  }
  return work;
}

// Returns the table or the keys that the call has changed for good.
std::set<std::string> changed_by(const Call& call) {
  const bool changes_table = call.kind == Call::Kind::sql && !call.writes.empty() && call.commit;
  return changes_table ? std::set{call.writes} : call.changed_keys;
}

// Returns the changed tables and keys that the application's final check mentions.
std::set<std::string> checked_data(const Traffic& traffic) {
  std::set<std::string> names;
  for (const Call& call : traffic.calls) names.merge(changed_by(call));
  std::erase_if(names, [&](const std::string& name) {
    return traffic.checked.find(name) == std::string::npos ||
           !RE2::PartialMatch(
               traffic.checked,
               RE2(R"((^|[^\w:]))" + RE2::QuoteMeta(name) + R"(($|[^\w:]))", RE2::Latin1));
  });
  return names;
}

// Returns true if the update replaces a number in Redis by another.
bool changes_counter(const Work& work) {
  static const RE2 number(R"(-?\d{1,9})");  // A time has more digits.
  const std::string& old = work.read->result;
  return work.write->kind == Call::Kind::redis && work.read != work.write &&
         RE2::FullMatch(old, number) &&
         (work.write->is_relative || std::ranges::count(work.write->words, old) == 0);
}

// Returns each job and each committed write. If the application also uses SQL, Redis is assumed to
// be a cache, and its writes are omitted, except to counters and to keys that the check reads.
std::vector<Work> all_work(const Traffic& traffic) {
  const bool has_sql = std::ranges::count(traffic.calls, Call::Kind::sql, &Call::kind) > 0;
  const std::set<std::string> checked = checked_data(traffic);
  std::vector<Work> all;
  for (const Call& call : traffic.calls) {
    if (call.kind == Call::Kind::line && !call.result.empty()) {
      all.push_back(with_lock(traffic, {&call, &call}));
    }
    if (call.writes.empty() || call.commit == nullptr) continue;
    const Call* const read = last_call(*call.request, call.sent, [&](const Call* one) {
      return one->done <= call.sent && std::ranges::count(one->reads, call.writes) > 0;
    });
    const Work work{read != nullptr ? read : &call, &call};
    const bool is_cache = has_sql && call.kind == Call::Kind::redis &&
                          !checked.contains(call.writes) && !changes_counter(work);
    if (!is_cache) all.push_back(with_lock(traffic, work));
  }
  return all;
}

// Returns true for an update that the database itself does not protect. A conditional UPDATE
// protects only its own rows, unless it precedes the read: its row lock then keeps rivals out.
bool needs_lock(const Work& work) {
  const auto guards = [&](const Call* one) {
    const std::string& rows = work.write->rows;
    const bool has_same_rows = one->writes == work.write->writes && !rows.empty() &&
                               (one->rows + " ").find(rows + " ") != std::string::npos;
    if (!one->writes.empty() && !has_same_rows && one->done > work.read->sent) return false;
    return one->is_guarded && (one->commit == work.write->commit ||
                               std::ranges::count(one->words, work.write->writes) > 0);
  };
  return work.read != work.write && !last_call(*work.write->request, work.write->sent, guards);
}

bool write_same_rows(const Work& one, const Work& other) {
  return one.write->writes == other.write->writes && one.write->rows == other.write->rows;
}

// Returns a misuse if a rival for the lock deleted the key. Two cases do not count: a script, which
// may have compared a token, and a request that never tried to acquire, to which the lock may have
// been handed over.
Misuse foreign_unlock(const Span& lock) {
  const Call* const unlock = lock.release;
  if (unlock == nullptr || unlock->request == lock.acquire->request || is_script(*unlock)) {
    return {};
  }
  const Call* const attempt = last_call(*unlock->request, unlock->sent, [&](const Call* one) {
    return one->shape == lock.acquire->shape && std::ranges::count(one->words, lock.key) > 0;
  });
  if (attempt == nullptr) return {};
  return {Pattern::foreign_unlock,
          unlock,
          fmt::format("It had {} {}.", attempt->acquired ? "lost" : "not got", lock.key),
          {{attempt, unlock, attempt->acquired}}};
}

Misuse expiry(const Work& work) {
  const Span& lock = *work.lock;
  const std::string detail = fmt::format("The TTL of {} is {}.", lock.key, report::span(lock.ttl));
  const Call* const slow = last_call(*work.write->request, lock.end, [&](const Call* one) {
    return one->kind == Call::Kind::service && one->sent >= lock.begin &&
           one->done > std::max(lock.end, one->sent + lock.ttl);
  });
  if (slow == nullptr) return {Pattern::expired, lock.acquire, detail};
  return {Pattern::slow_call, slow, detail + " The call went to " + slow->host + "."};
}

// Returns why the update was not fully covered by its lock, or no pattern if it was.
Misuse gap_of(const Work& work) {
  const auto [read, write, lock] = work;
  if (lock != nullptr && covers(*lock, work)) return {};
  const auto detail = [&](const Span& span) {
    return fmt::format("The lock is {}, and the data is in {}.", span.key, work.write->writes);
  };

  const Call* const attempt = last_call(*write->request, write->sent, [](const Call* one) {
    return one->acquired != nullptr || one->refused != nullptr;
  });
  if (attempt != nullptr && attempt->refused != nullptr && (!lock || lock->end < attempt->sent)) {
    return {Pattern::failed_acquire, attempt, detail(*attempt->refused)};
  }
  if (lock == nullptr) return {Pattern::no_lock, write, "The data is in " + write->writes + "."};
  if (read->sent < lock->begin) return {Pattern::before_lock, read, detail(*lock)};
  if (lock->has_expired) return expiry(work);
  if (!lock->release || lock->release->request != write->request) return foreign_unlock(*lock);
  if (read->sent >= lock->release->sent) {
    return {Pattern::after_unlock, lock->release,
            "Even its read came after the unlock. " + detail(*lock)};
  }
  const bool is_late = write->sent >= lock->release->sent;
  return {Pattern::after_unlock, is_late ? write : write->commit, detail(*lock)};
}

Misuse different_keys(const Work& first, const Work& second) {
  if (!first.lock || !second.lock || first.lock->key == second.lock->key) return {};
  return {Pattern::two_keys, second.lock->acquire,
          fmt::format("They are {} and {}.", first.lock->key, second.lock->key)};
}

// Returns the misuse behind two updates of which neither saw the other. `first` wrote first.
Misuse lost_update(const Work& first, const Work& second) {
  Misuse earlier = gap_of(first), later = gap_of(second);
  if (earlier.pattern == Pattern::none && later.pattern == Pattern::none) {
    return different_keys(first, second);
  }
  if (earlier.pattern != later.pattern) return earlier.pattern < later.pattern ? earlier : later;

  // Both updates have the same kind of gap. Blame the one that let the other request in.
  if (later.pattern == Pattern::before_lock) return later;
  return first.read->sent <= second.read->sent ? earlier : later;
}

Misuse repeated_job(const Work& first, const Work& second) {
  if (!first.lock || !second.lock || first.lock->end > second.lock->begin) return {};
  const Span& lock = *first.lock;
  if (lock.key != second.lock->key || !covers(*second.lock, second)) return {};
  if (lock.has_expired) return expiry(first);
  if (!lock.release || lock.release->request->actor != first.write->request->actor) {
    return foreign_unlock(lock);
  }
  return {Pattern::early_unlock, lock.release,
          fmt::format("It held {} for {}.", lock.key, report::span(lock.end - lock.begin))};
}

// Returns true if two queries differ only in their date ranges, and the ranges overlap, as when two
// bookings check whether the same room is free. Dates in one format can be compared as text.
bool ask_for_overlapping_periods(const Call& one, const Call& other) {
  static const RE2 date(R"('(\d{4}-\d\d-\d\d[^']*)')");
  const auto take_dates = [](std::string& query) {
    std::set<std::string> dates;
    for (std::string found; RE2::PartialMatch(query, date, &found);
         RE2::Replace(&query, date, "?")) {
      dates.insert(found);
    }
    return dates;
  };
  if (one.kind != Call::Kind::sql || one.reads.empty() || one.shape != other.shape) return false;

  std::string first = one.exact, second = other.exact;
  const std::set<std::string> period = take_dates(first), rival = take_dates(second);
  return first == second && period.size() == 2 && rival.size() == 2 &&
         *period.begin() < *rival.rbegin() && *rival.begin() < *period.rbegin();
}

// What links two pieces of work, from the strongest evidence to none.
enum class Bond : std::uint8_t {
  lost_update,
  same_job,
  same_decision,
  same_write,
  same_read,
  overlap,
  none
};

Bond bond_between(const Work& first, const Work& second) {
  const Call &one = *first.write, &other = *second.write;
  if (one.kind != other.kind) return Bond::none;
  if (one.kind == Call::Kind::line) return one.result == other.result ? Bond::same_job : Bond::none;
  if (one.request == other.request || !write_same_rows(first, second)) return Bond::none;

  const bool is_same_query = first.read->exact == second.read->exact;
  const bool saw_same = is_same_query && first.read->result == second.read->result;
  const bool updates_same_rows = !is_same_query && !one.rows.empty() && one.kind == Call::Kind::sql;
  if (second.read->sent < first.end() && needs_lock(first) && needs_lock(second) &&
      (saw_same || updates_same_rows ||
       (first.read->result == second.read->result &&
        ask_for_overlapping_periods(*first.read, *second.read)))) {
    return one.is_relative && other.is_relative ? Bond::same_decision : Bond::lost_update;
  }
  if (saw_same && first.read != first.write) return Bond::same_read;

  // Two schedulers insert the same row without reading anything first.
  const auto reads = [](const Call* call) { return !call->reads.empty(); };
  if (saw_same && other.request->number == 0 && other.name.starts_with("INSERT") &&
      !last_call(*other.request, other.sent, reads)) {
    return Bond::same_write;
  }
  const Call* const start = other.request->number != 0 ? other.request->calls.front() : second.read;
  return start->sent < first.end() ? Bond::overlap : Bond::none;
}

// Returns the two pieces of work with the strongest bond, preferably on `checked` data.
std::optional<Misuse> closest_pair(const Traffic& traffic, const std::set<std::string>& checked) {
  // Only work on the same rows or job can collide. To bound the time, compare each piece with only
  // this many earlier ones. About as many requests pass during a pause of 30 s.
  constexpr std::size_t kLookBack = 500;
  std::map<std::pair<std::string, std::string>, std::deque<Work>> recent;
  std::optional<Misuse> best, latest;  // The first and the last pair with the best rank.
  bool has_repeated = false;
  std::tuple best_rank(true, Bond::none, true);
  for (const Work& second : all_work(traffic)) {
    const Call& call = *second.write;
    std::deque<Work>& rivals = recent[{call.writes, call.writes.empty() ? call.result : call.rows}];
    for (const Work& first : rivals) {
      const Bond bond = bond_between(first, second);
      Misuse found;
      if (bond == Bond::lost_update || bond == Bond::same_decision) {
        found = lost_update(first, second);
      }
      if (bond == Bond::same_job || bond == Bond::same_write) found = repeated_job(first, second);

      // A pair without any lock is weak evidence: many writes need none, such as a session's
      // timestamp.
      const bool is_weak = found.pattern == Pattern::none || (!first.lock && !second.lock);
      const std::tuple rank(is_weak, bond, !checked.contains(call.writes));

      // The collision just before a repeated job most likely led to it.
      if (bond == Bond::same_job && !std::exchange(has_repeated, true)) best = latest;
      if (rank > best_rank || bond == Bond::none) continue;
      found.parts.insert(found.parts.end(), {first, second});
      latest = found;
      if (std::exchange(best_rank, rank) != rank) best = found;
    }
    rivals.push_back(second);
    if (rivals.size() > kLookBack) rivals.pop_front();
  }
  return best;
}

// Returns the last calls up to the time `at` that have changed one of these tables or keys.
std::vector<const Call*> last_writes(const Traffic& traffic, const std::set<std::string>& names,
                                     Nanos at) {
  constexpr std::size_t kMostWrites = 6;  // Each costs a replay, for its source line.
  std::vector<const Call*> writes;
  for (const Call& call : traffic.calls) {
    const auto is_named = [&](const std::string& name) { return names.contains(name); };
    if (call.sent > at || std::ranges::none_of(changed_by(call), is_named)) continue;
    if (writes.size() == kMostWrites) writes.erase(writes.begin());
    writes.push_back(&call);
  }
  return writes;
}

// Returns the words of the last Redis commands before `job`, with which the worker took that job.
std::set<std::string> words_before(const Call& job) {
  int calls_left =
      8;  // A queue takes a job with one script, or with a transaction of a few commands.
  std::set<std::string> words;
  last_call(*job.request, job.sent, [&](const Call* call) {
    words.insert(call->words.begin(), call->words.end());
    return --calls_left == 0;
  });
  return words;
}

// Returns true if only HTTP requests have changed data, and each was over before the next began.
bool is_sequential(const Traffic& traffic) {
  const auto changes_data = [](const Call* call) {
    return !changed_by(*call).empty() || call->kind == Call::Kind::service;
  };
  std::multimap<Nanos, Nanos> periods;
  for (const Request& request : traffic.requests) {
    if (std::ranges::none_of(request.calls, changes_data)) continue;
    if (request.number == 0) return false;
    periods.emplace(request.calls.front()->sent,
                    std::ranges::max(request.calls, {}, &Call::done)->done);
  }
  const auto overlap = [](const auto& one, const auto& next) { return next.first < one.second; };
  return std::ranges::adjacent_find(periods, overlap) == periods.end();
}

}  // namespace

std::vector<Misuse> find_leads(const Traffic& traffic, bool had_faults) {
  std::vector<Misuse> leads;
  const auto add = [&](Misuse lead, const Work& work) {
    if (lead.pattern == Pattern::none) return;
    lead.parts.push_back(work);
    if (std::ranges::count(leads, lead.pattern, &Misuse::pattern) == 0) leads.push_back(lead);
  };
  for (const Span* lock : traffic.locks) {
    add(foreign_unlock(*lock), {lock->acquire, lock->acquire, lock});
  }
  if (had_faults) return leads;

  // Consider only SQL updates, because job queues rightly change their state in Redis without a
  // lock. An unprotected update is a lead only if some update of the same rows has a lock.
  const std::vector<Work> all = all_work(traffic);
  std::vector<Work> updates = all;
  std::erase_if(updates, [](const Work& one) {
    return one.write->kind != Call::Kind::sql || one.write->is_relative || !needs_lock(one);
  });
  for (const Work& work : updates) {
    const auto locks_rows = [&](const Work& other) {
      return other.lock && write_same_rows(work, other);
    };
    if (std::ranges::any_of(updates, locks_rows)) add(gap_of(work), work);
  }

  // A lost update of a Redis counter by two HTTP requests is a lead even if no request uses a lock.
  std::map<std::string, Work> latest;  // By the command that writes.
  for (const Work& second : all) {
    if (!changes_counter(second) || second.write->request->number == 0) continue;
    const Work first = std::exchange(latest[second.write->exact], second);
    if (first.write == nullptr || bond_between(first, second) != Bond::lost_update) continue;
    Misuse lead = lost_update(first, second);
    lead.parts.push_back(first);
    add(lead, second);
  }
  return leads;
}

std::optional<Misuse> find_collision(const Traffic& traffic) {
  const std::set<std::string> checked = checked_data(traffic);
  std::optional<Misuse> found = closest_pair(traffic, checked);
  if (found && found->pattern != Pattern::none) return found;

  if (found && found->parts.back().write->kind == Call::Kind::line) {
    const Call &first = *found->parts.front().write, &second = *found->parts.back().write;
    std::set<std::string> shared = words_before(first);
    const std::set<std::string> others = words_before(second);
    std::erase_if(shared, [&](const std::string& word) { return !others.contains(word); });
    found->writes = last_writes(traffic, shared, second.sent);
    return found;
  }

  const std::vector<const Call*> writes = last_writes(traffic, checked, kNever);
  if (writes.empty()) return found;
  const std::string detail = fmt::format(
      "The check reads {}.", report::listed(std::vector(checked.begin(), checked.end())));
  if (is_sequential(traffic)) return Misuse{Pattern::sequential, writes.back(), detail, {}, writes};
  return Misuse{
      .detail = detail, .parts = found ? found->parts : std::vector<Work>(), .writes = writes};
}

std::vector<const Call*> calls_of(const Misuse& misuse) {
  constexpr std::size_t kContext = 4;  // More calls for each request would not fit on a screen.
  std::vector<const Call*> shown;
  const auto show = [&](const Call* call) {
    if (call != nullptr && std::ranges::count(shown, call) == 0) shown.push_back(call);
  };
  for (const Work& work : misuse.parts) {
    if (work.lock != nullptr) show(work.lock->acquire);
    for (const Call* call : {work.read, work.write, work.write->commit}) show(call);
    if (work.lock != nullptr) show(work.lock->release);
    if (misuse.pattern != Pattern::none) continue;

    const std::size_t enough = shown.size() + kContext;
    last_call(*work.write->request, work.write->sent, [&](const Call* call) {
      if (!call->name.empty() && call->refused == nullptr) show(call);
      return shown.size() == enough;
    });
  }
  for (const Call* call : misuse.writes) show(call);
  show(misuse.culprit);
  std::ranges::stable_sort(shown, {}, [](const Call* call) {
    const std::vector<const Call*>& own = call->request->calls;
    return std::pair(call->sent, std::ranges::find(own, call) - own.begin());
  });
  return shown;
}

}  // namespace holdfast::traffic
