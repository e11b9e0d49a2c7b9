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

// Returns true if the work's own request took the lock, or a background thread of its process did,
// as in leader election.
bool is_taken_for(const Span& lock, const Work& work) {
  const Request *const holder = lock.acquire->request, *const request = work.write->request;
  return lock.begin <= work.write->sent &&
         (holder == request || (holder->number == 0 && holder->actor == request->actor));
}

// Returns `work` with its `lock` set. Prefers a known lock to a possible one, and then one that
// covers the work. Otherwise takes the request's latest lock, unless that was released before the
// work began.
Work with_lock(const Traffic& traffic, Work work) {
  const Request* const request = work.write->request;
  for (const Span* const lock : traffic.locks) {
    if (lock->begin > work.write->sent) break;
    const Request* const holder = lock->acquire->request;
    const bool has_known = work.lock != nullptr && work.lock->is_lock;
    if (!is_taken_for(*lock, work) || (has_known && !lock->is_lock)) continue;

    const bool is_over = lock->release != nullptr && lock->release->request == holder &&
                         lock->release->sent < work.read->sent;
    const bool has_better = has_known && covers(*work.lock, work);
    if (covers(*lock, work) || (holder == request && !has_better)) {
      work.lock = is_over ? nullptr : lock;
    }
  }
  return work;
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

// Returns true if the update replaces a number by another.
bool changes_counter(const Work& work) {
  static const RE2 number(R"(-?\d{1,9})");  // A time has more digits.
  static const RE2 assigned(R"((?i)^update \w+ set \w+ ?= ?'?(-?\d{1,9})\b)");
  const Call& write = *work.write;
  const std::string& old = work.read->result;
  if (work.read == &write || !RE2::FullMatch(old, number)) return false;
  std::string value;
  if (RE2::PartialMatch(write.exact, assigned, &value)) return value != old;
  return write.kind == Call::Kind::redis &&
         (write.is_relative || std::ranges::count(write.words, old) == 0);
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
  if (unlock == nullptr || unlock->request == lock.acquire->request || is_script(*unlock) ||
      unlock->request->is_guessed || lock.acquire->request->is_guessed) {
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
    if (!attempt->refused->is_lock) return {};
    return {Pattern::failed_acquire, attempt, detail(*attempt->refused)};
  }
  if (lock == nullptr) return {Pattern::no_lock, write, "The data is in " + write->writes + "."};
  if (!lock->is_lock) return {};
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

// Returns a misuse if a key expired before `slow` was done, and `rival` then set the same key for
// its own work. That is true whether or not the program means the key as a lock.
Misuse shared_expiry(const Traffic& traffic, Work slow, Work rival) {
  std::map<std::string, const Span*> latest;  // Of the keys that were set for `slow`.
  for (const Span* const lock : traffic.locks) {
    if (is_taken_for(*lock, slow)) latest[lock->key] = lock;
  }
  for (const Span* const next : traffic.locks) {
    const Span* const lock = latest[next->key];
    if (lock == nullptr || !lock->has_expired || lock->end >= slow.end()) continue;
    if (next->begin < lock->end || next->begin > slow.end() || !is_taken_for(*next, rival)) {
      continue;
    }
    slow.lock = lock;
    rival.lock = next;
    Misuse found = expiry(slow);
    found.parts = {slow, rival};
    return found;
  }
  return {};
}

Misuse different_keys(const Work& first, const Work& second) {
  const auto is_locked = [](const Work& work) {
    return work.lock && work.lock->is_lock && covers(*work.lock, work);
  };
  if (!is_locked(first) || !is_locked(second) || first.lock->key == second.lock->key) return {};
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
  if (!lock.is_lock || lock.key != second.lock->key || !covers(*second.lock, second)) return {};
  if (lock.has_expired) return expiry(first);
  if (!lock.release || lock.release->request->actor != first.write->request->actor) {
    return foreign_unlock(lock);
  }
  return {Pattern::early_unlock, lock.release,
          fmt::format("It held {} for {}.", lock.key, report::span(lock.end - lock.begin))};
}

// Returns true if both updates changed the same data, and neither saw the other.
bool is_lost_update(const Work& first, const Work& second) {
  const Call &one = *first.write, &other = *second.write;
  if (one.kind != other.kind || one.request == other.request || !write_same_rows(first, second)) {
    return false;
  }
  // Two increments lose nothing. Only a lock shows that the program must not make both.
  if (one.is_relative && other.is_relative && !first.lock && !second.lock) return false;

  const bool has_same_data = first.read->exact == second.read->exact
                                 ? first.read->result == second.read->result
                                 : !one.rows.empty() && one.kind == Call::Kind::sql;
  return has_same_data && second.read->sent < first.end() && needs_lock(first) &&
         needs_lock(second);
}

// Returns true if both print the same job, or if two schedulers insert the same row without reading
// anything first.
bool is_repetition(const Work& first, const Work& second) {
  const Call &one = *first.write, &other = *second.write;
  if (one.kind == Call::Kind::line) return other.kind == one.kind && one.result == other.result;
  const auto reads = [](const Call* call) { return !call->reads.empty(); };
  return one.request != other.request && one.exact == other.exact && other.request->number == 0 &&
         other.name.starts_with("INSERT") && !last_call(*other.request, other.sent, reads);
}

// Returns the two pieces of work that are proven to have collided, with their pattern if they have
// one. Returns nothing if they did not collide.
std::optional<Misuse> collision_of(const Traffic& traffic, const Work& first, const Work& second) {
  const bool is_guess = first.write->request->is_guessed || second.write->request->is_guessed;
  const bool repeats = is_repetition(first, second);
  if (!repeats && (is_guess || !is_lost_update(first, second))) return std::nullopt;
  if (is_guess) return Misuse{.parts = {{first.write, first.write}, {second.write, second.write}}};

  for (const auto& [slow, rival] : {std::pair(first, second), std::pair(second, first)}) {
    if (Misuse found = shared_expiry(traffic, slow, rival); found.culprit) return found;
  }
  Misuse found = repeats ? repeated_job(first, second) : lost_update(first, second);
  found.parts.insert(found.parts.end(), {first, second});
  return found;
}

// Returns the collision that best explains the harm, preferably on `checked` data.
std::optional<Misuse> closest_pair(const Traffic& traffic, const std::set<std::string>& checked) {
  // Only work on the same rows or job can collide. To bound the time, compare each piece with only
  // this many earlier ones. About as many requests pass during a pause of 30 s.
  constexpr std::size_t kLookBack = 500;
  std::map<std::pair<std::string, std::string>, std::deque<Work>> recent;
  std::optional<Misuse> best, latest;  // The first and the last pair with the best rank.
  bool has_repeated = false;
  std::tuple best_rank(true, true, true, Pattern::none);
  for (const Work& second : all_work(traffic)) {
    const Call& call = *second.write;
    const bool is_job = call.kind == Call::Kind::line;
    std::deque<Work>& rivals = recent[{call.writes, is_job ? call.result : call.rows}];
    for (const Work& first : rivals) {
      const std::optional<Misuse> found = collision_of(traffic, first, second);
      if (!found) continue;
      const bool is_checked = checked.contains(call.writes);

      // A pair without any lock is weak evidence: many writes need none, such as a session's
      // timestamp.
      const bool is_weak = found->pattern == Pattern::none || (!first.lock && !second.lock);
      const std::tuple rank(is_weak, call.is_relative || is_job, !is_checked, found->pattern);

      // The collision just before a repeated job most likely led to it.
      if (is_job && !std::exchange(has_repeated, true)) best = latest;
      const bool may_matter =
          !is_weak || is_checked || is_job || checked.empty() || changes_counter(second);
      if (rank > best_rank || !may_matter) continue;
      latest = found;
      if (std::exchange(best_rank, rank) != rank || !best) best = found;
    }
    rivals.push_back(second);
    if (rivals.size() > kLookBack) rivals.pop_front();
  }
  return best;
}

// Returns the last calls up to the time `at` that have changed one of these keys.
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
  // A queue takes a job with one script, or with a transaction of a few commands.
  int calls_left = 8;
  std::set<std::string> words;
  last_call(*job.request, job.sent, [&](const Call* call) {
    words.insert(call->words.begin(), call->words.end());
    return --calls_left == 0;
  });
  return words;
}

// Returns the words, such as keys, with which both workers took a repeated job. Omits those with
// which any other job had been taken, such as the name of the queue.
std::set<std::string> words_of_job(const Traffic& traffic, const Call& first, const Call& second) {
  std::set<std::string> shared = words_before(first);
  const std::set<std::string> others = words_before(second);
  std::erase_if(shared, [&](const std::string& word) { return !others.contains(word); });

  for (const Call& call : traffic.calls) {
    const bool is_job = call.kind == Call::Kind::line && !call.result.empty();
    if (!is_job || call.result == first.result || call.sent > second.sent) continue;
    for (const std::string& word : words_before(call)) shared.erase(word);
  }
  return shared;
}

// Returns true if only HTTP requests have changed data, and each was over before the next began.
bool is_sequential(const Traffic& traffic) {
  const auto changes_data = [](const Call* call) {
    return !changed_by(*call).empty() || call->kind == Call::Kind::service;
  };
  std::multimap<Nanos, Nanos> periods;
  for (const Request& request : traffic.requests) {
    if (request.is_guessed) return false;
    if (std::ranges::none_of(request.calls, changes_data)) continue;
    if (request.number == 0) return false;
    periods.emplace(request.calls.front()->sent,
                    std::ranges::max(request.calls, {}, &Call::done)->done);
  }
  const auto overlap = [](const auto& one, const auto& next) { return next.first < one.second; };
  return std::ranges::adjacent_find(periods, overlap) == periods.end();
}

}  // namespace

std::set<std::string> changed_by(const Call& call) {
  const bool changes_table = call.kind == Call::Kind::sql && !call.writes.empty() && call.commit;
  return changes_table ? std::set{call.writes} : call.changed_keys;
}

std::vector<Work> find_gaps(const Traffic& traffic) {
  std::vector<Work> gaps = all_work(traffic);
  std::set<std::pair<std::string, bool>> forms;
  std::erase_if(gaps, [&](const Work& work) {
    if (work.lock == nullptr || work.read == work.write || covers(*work.lock, work)) return true;
    const bool is_early = work.read->sent < work.lock->begin;
    return (!is_early && !work.lock->release) || !forms.emplace(work.write->name, is_early).second;
  });
  return gaps;
}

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

  // A lost update of a counter by two HTTP requests is a lead even if no request uses a lock.
  const std::vector<Work> all = all_work(traffic);
  std::map<std::string, Work> latest;  // By the command that writes.
  for (const Work& second : all) {
    if (!changes_counter(second) || second.write->request->number == 0) continue;
    const Work first = std::exchange(latest[second.write->exact], second);
    const auto has_other_value = [&](const Work& one) {  // Otherwise it is only a flag.
      return write_same_rows(one, second) && one.write->exact != second.write->exact;
    };
    if (!first.write || second.write->is_relative || std::ranges::none_of(all, has_other_value)) {
      continue;
    }
    if (std::optional<Misuse> lead = collision_of(traffic, first, second)) {
      lead->has_lost_update = true;
      add(*lead, second);
    }
  }

  // Consider only SQL updates, because job queues rightly change their state in Redis without a
  // lock. An unprotected update is a lead only if some update of the same rows has a lock.
  std::vector<Work> updates = all;
  std::erase_if(updates, [](const Work& one) {
    return one.write->kind != Call::Kind::sql || one.write->is_relative || !needs_lock(one) ||
           one.write->request->is_guessed;
  });
  for (const Work& work : updates) {
    const auto locks_rows = [&](const Work& other) {
      return other.lock && other.lock->is_lock && write_same_rows(work, other);
    };
    if (std::ranges::any_of(updates, locks_rows)) add(gap_of(work), work);
  }

  return leads;
}

std::optional<Misuse> find_collision(const Traffic& traffic) {
  const std::set<std::string> checked = checked_data(traffic);
  std::optional<Misuse> found = closest_pair(traffic, checked);
  if (found && found->pattern != Pattern::none) return found;

  if (found && found->parts.back().write->kind == Call::Kind::line) {
    const Call &first = *found->parts.front().write, &second = *found->parts.back().write;
    found->writes = last_writes(traffic, words_of_job(traffic, first, second), second.sent);
    return found;
  }

  if (checked.empty()) return found;
  const std::string detail = fmt::format(
      "The check reads {}.", report::listed(std::vector(checked.begin(), checked.end())));
  if (is_sequential(traffic)) return Misuse{.pattern = Pattern::sequential, .detail = detail};
  return Misuse{.detail = detail, .parts = found ? found->parts : std::vector<Work>()};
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
    if (misuse.pattern != Pattern::none || work.write->request->is_guessed) continue;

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
