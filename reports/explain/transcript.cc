#include "reports/explain/transcript.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <deque>
#include <map>
#include <set>

#include "reports/check/contract/conditions.h"
#include "reports/check/index/contract_input.h"
#include "reports/check/record/effects.h"
#include "reports/diagnose/messages.h"
#include "reports/explain/text.h"

namespace holdfast::report {
namespace {

using history::ActorId;
using history::Message;
using Row = Transcript::Row;

// A shorter delay is ordinary latency, which is not worth mentioning.
constexpr Nanos kNoticeableDelay = 20'000'000;

// Returns the first line of an error, cut at a space so that it leaves room for the rest of its
// row.
std::string brief(const std::string& error, std::size_t most = 60) {
  const std::string line = error.substr(0, error.find('\n'));
  return line.size() <= most ? line : line.substr(0, std::min(line.rfind(' ', most), most)) + "...";
}

// -- Calls

// A call of the lock, or a process's background work.
struct ShownCall {
  ActorId actor = 0;
  std::string name = {};    // Such as "A: acquire job".
  std::string result = {};  // Empty if it did not return.
  EventIndex begin = kNoEvent, end = kNoEvent;
  ShownCall* first = this;  // The first of several equal calls in a row, which are shown as one.
  ShownCall* last = this;   // These two are valid only in `first`.
  std::size_t count = 1;
  history::SentBy work = history::SentBy::unknown;
  std::map<std::string, std::size_t> loop = {};  // The recent entries, by their shape.
};

// Returns the result of the call that `e` ends, or "" if it ends none.
std::string result_text(const Record& record, const Event& e) {
  const std::string& note = record.history.notes[e.note < record.history.notes.size() ? e.note : 0];
  std::string failed = note.empty() ? "failed" : "failed: " + brief(note);
  switch (e.kind) {
    case Kind::acquire_returned:
      if (!e.acquired()) return failed;
      return e.fencing_token() == 0
                 ? "ok"
                 : fmt::format("ok, fencing token {}", record.fencing_text(e.fencing_token()));
    case Kind::release_returned:
      if (e.release_outcome() != history::ReleaseOutcome::released) return failed;
      return note.empty() ? "ok" : "raised " + brief(note);
    case Kind::renewed:
      return "ok";
    case Kind::renewal_failed:
      return failed;
    case Kind::held_returned:
      if (e.held_source() == history::HeldSource::reentry) {
        return e.reentry_failed() ? failed : "ok";
      }
      return e.held() ? "true" : "false";
    default:
      return "";
  }
}

std::string_view verb_of(const Record& record, ActorId caller, history::SentBy work) {
  const bool renews =
      work == history::SentBy::extend && record.history.setup.claims_of(caller).records_requests;
  return renews ? "renew" : name(work);
}

// Returns the calls that began before the event `end`, in order.
std::deque<ShownCall> read_calls(const Record& record, EventIndex end) {
  std::deque<ShownCall> calls;
  std::map<std::pair<history::GrantId, history::SentBy>, ShownCall*> open;
  for (EventIndex i = 0; i < end; ++i) {
    const Event& e = record.event(i);
    const history::SentBy work = e.call_begun_or_ended();
    if (work == history::SentBy::unknown) continue;

    if (const std::string result = result_text(record, e); !result.empty()) {
      const auto call = open.extract({e.grant, work});
      if (!call) continue;
      call.mapped()->result = result;
      call.mapped()->end = i;
      // Unless the library answers, held() is only Holdfast's own look at the lease.
      if (e.is(Kind::held_returned) && e.held_source() == history::HeldSource::lease) {
        call.mapped()->name.clear();
      }
      continue;
    }

    // A call for several keys has an event for each.
    ShownCall* const last = calls.empty() ? nullptr : &calls.back();
    if (last != nullptr && last->actor == e.actor && last->end == kNoEvent &&
        record.event(last->begin).kind == e.kind && record.event(last->begin).at == e.at) {
      last->name += ", " + record.resource(e.resource);
      continue;
    }
    std::string name = fmt::format("{}: {} {}", record.actor(e.actor),
                                   verb_of(record, e.actor, work), record.resource(e.resource));
    if (e.is(Kind::acquire_called) && e.reads()) name += " to read";
    if (e.is(Kind::release_called) && e.after_exception()) {
      name += " after the protected code threw";
    }
    open[{e.grant, work}] = &calls.emplace_back(e.actor, name, "", i);
    calls.back().work = work;
  }

  std::map<ActorId, ShownCall*> previous;
  for (ShownCall& call : calls) {
    if (call.name.empty()) continue;
    ShownCall* const before = std::exchange(previous[call.actor], &call);
    if (before == nullptr || before->name != call.name || before->result != call.result) continue;
    call.first = before->first;
    call.first->last = &call;
    ++call.first->count;
  }
  return calls;
}

// -- Commands

// Writes each way to run a script as "script", followed by its keys and arguments.
std::string command_text(const Message& command) {
  constexpr std::string_view kScript = "<script> ";
  const std::size_t at = command.text.find(kScript);
  if (name_of(command) != "script" || at == std::string::npos) return command.text;
  return "script" + command.text.substr(
                        std::min(command.text.find(' ', at + kScript.size()), command.text.size()));
}

// Says what the command did to the keys that store locks. May return "".
std::string effect_text(const Record& record, const Message& command) {
  const history::Setup& setup = record.history.setup;
  const auto stores_lock = [&](const history::KeyChange& change) {
    return std::ranges::any_of(setup.locks, [&](const history::LockSetup& one) {
      return one.keys.empty() ? change.key == record.resource(one.resource)
                              : contains(one.keys, change.key);
    });
  };
  if (!setup.evidence.server_keys && setup.world == history::World::live) return "";
  const bool is_only_key = std::ranges::count_if(command.changes, stores_lock) == 1;

  std::string text;
  for (const history::KeyChange& change : command.changes | std::views::filter(stores_lock)) {
    const auto whose = [&](ActorId writer) {
      return (writer == 0 ? "the key" : record.actor(writer) + "'s key") +
             (is_only_key ? "" : " " + change.key);
    };

    if (!change.exists) {
      if (change.existed) text += "; deleted " + whose(change.old_writer);
    } else if (change.is_replaced && change.old_writer != change.writer) {
      text += "; overwrote " + whose(change.old_writer);
    } else if (change.deadline >= 0) {
      text += fmt::format("; {} expires at {}", whose(change.writer), seconds(change.deadline));
    } else if (change.deadline == history::kNoTtl) {
      text += fmt::format("; {} has no TTL", whose(change.writer));
    }
  }
  return text;
}

// Says what the server did with the command, and what became of the reply.
std::string outcome_text(const Record& record, const Message& command) {
  std::string text = command.reply.empty()
                         ? ""
                         : " -> " + (command.failed ? brief(command.reply, 40) : command.reply);
  if (!command.calls.empty()) text += fmt::format(" [{}]", fmt::join(command.calls, ", "));
  text += effect_text(record, command);

  if (command.reply.empty()) return text;
  if (command.answered < 0) return text + "; the reply never arrives";
  const bool is_late = command.answered - kNoticeableDelay > std::max(command.sent, command.ran);
  return is_late ? text + "; the reply arrives at " + seconds(command.answered) : text;
}

// Returns the text without what differs between two rounds of a loop: tokens, times and counts.
std::string shape_of(const Record& record, std::string_view text) {
  std::string shape;
  while (!text.empty()) {
    const std::string_view word =
        text.substr(0, std::max<std::size_t>(1, text.find_first_of(" ,;]")));
    const bool is_long = word.size() > 2 || (word.size() == 2 && word >= "10" && word <= "99");
    const bool varies = is_long && word.find_first_of("0123456789") != word.npos &&
                        std::ranges::none_of(record.history.setup.locks, [&](const auto& lock) {
                          return word.ends_with(record.history.resources[lock.resource]);
                        });
    shape += varies ? "#" : word;
    text.remove_prefix(word.size());
  }
  return shape;
}

// Returns true if the client sent the script again in full, which is routine.
bool is_reloaded(const Record& record, const Message& command) {
  if (!command.reply.starts_with("NOSCRIPT")) return false;
  const auto later = commands_during(record, command.client,
                                     {command.answered, command.answered + kNoticeableDelay});
  return std::ranges::any_of(later, [&](const Message* one) {
    return one->node == command.node && !one->script.empty() && !one->reply.starts_with("NOSCRIPT");
  });
}

// -- The rows

class Transcriber {
 public:
  Transcriber(const Record& record, const check::Finding* finding, const FaultyCommand& faulty)
      : record_(record), finding_(finding), faulty_(faulty) {
    if (finding != nullptr) end_ = finding->harmed_at();
    if (faulty.message) end_ = std::max(end_, record.history.messages[*faulty.message].sent);
    calls_ = read_calls(record, index_after(record, end_));
  }

  Transcript transcript(const std::vector<Row>& more) {
    add_calls();
    add_commands();
    add_events();
    for (const Row& row : more) entries_.push_back({row, kNoEvent});
    std::ranges::stable_sort(entries_, {},
                             [](const Entry& one) { return std::pair(one.row.at, one.order); });
    Transcript transcript{notes(), shortened(rows())};
    const ValueNames names(record_);
    for (Row& row : transcript.rows) row.text = names.in(row.text);
    return transcript;
  }

 private:
  // A row before loops are folded, or the beginning or the end of a call.
  struct Entry {
    Row row;
    EventIndex order = 0;  // Orders the entries of one instant.
    ShownCall* call = nullptr;
    // An event has a subject, and a command has servers if there are several.
    std::vector<std::string> servers = {};
    std::string command = {};  // With its arguments, but without its outcome.
    bool may_repeat = true;  // False if it creates or deletes a key, which must stay in its place.
    std::size_t count = 1;
    Nanos last = 0;
    std::string values = {};  // The arguments and the reply of a command.
    bool varies = false;      // The repetitions have other values.
  };

  ActorId process_of(ActorId actor) const { return record_.history.setup.process_of(actor); }
  Nanos time_of(EventIndex event) const {
    return event == kNoEvent ? end_ : record_.event(event).at;
  }

  // In a large run, only the processes that the finding names are shown.
  bool is_shown(ActorId actor) const {
    constexpr std::size_t kMostClients = 5;
    if (finding_ == nullptr || record_.history.setup.clients.size() <= kMostClients) return true;
    return contains(
        {process_of(finding_->first_actor), process_of(finding_->second_actor),
         process_of(record_.grants[finding_->grant].actor),
         faulty_.message ? record_.history.messages[*faulty_.message].client : faulty_.process},
        process_of(actor));
  }

  void add_calls() {
    for (ShownCall& call : calls_) {
      if (call.name.empty() || !is_shown(call.actor)) continue;
      if (call.first == &call) {
        entries_.push_back({{time_of(call.begin), Row::Kind::call}, call.begin, &call});
      }
      if (call.first->last == &call && call.end != kNoEvent) {
        entries_.push_back(
            {{time_of(call.end), Row::Kind::call, call.result}, call.end, call.first});
      }
      if (const Grant* const grant = record_.grant(record_.event(call.begin).grant)) {
        add_silences(*call.first, *grant, {time_of(call.begin), time_of(call.end)},
                     grant->lease / 2);
      }
    }

    // A watchdog may rest for most of a TTL.
    for (const Grant& grant : record_.all_grants()) {
      if (!grant.acquired || !grant.watchdog || grant.records_requests || !is_shown(grant.actor)) {
        continue;
      }
      add_silences(other_work(grant.actor, {grant.actor, history::SentBy::background}), grant,
                   {grant.returned.at, std::min(grant.section.end, end_)}, grant.lease);
    }
  }

  // Adds each period of more than `limit` in which the process ran, but neither sent a command nor
  // waited for a reply.
  void add_silences(ShownCall& call, const Grant& grant, check::Interval time, Nanos limit) {
    if (!record_.history.exchanges || time.length() <= limit) return;
    const contract::Turn* const turn = check::find_turn(record_.contract_input, grant);
    if (turn == nullptr) return;
    const contract::Conditions own = contract::Conditions(record_.contract_input).of(*turn);
    time.end = std::min(time.end, turn->crashed);

    Nanos since = time.begin;
    const auto add_until = [&](Nanos until) {
      if (until <= since || until - since - own.missed_time({since, until}) <= limit) return;
      entries_.push_back({{since, Row::Kind::command, "sends nothing for " + span(until - since)},
                          kNoEvent,
                          &call});
    };
    for (const history::Exchange& one : *record_.history.exchanges) {
      if (one.begin >= time.end) break;
      if (one.process != process_of(call.actor) || one.node == 0 || one.end < time.begin) continue;
      add_until(one.begin);
      since = std::max(since, std::min(one.end, time.end));
    }
    add_until(time.end);
  }

  // Returns the heading for commands that belong to no call in progress.
  ShownCall& other_work(ActorId process, const history::Sender& sender, Nanos sent = 0) {
    std::string name = sender.caller != 0 ? record_.actor(sender.caller)
                                          : "the process of " + record_.actor(process);
    if (sender.work == history::SentBy::background) {
      name += ", in the background";
    } else if (sender.is_call()) {
      const Grant* const grant = record_.grant(sender.grant);
      const bool is_nested = sender.work == history::SentBy::release && grant != nullptr &&
                             sent < grant->time_of(grant->release_called, INT64_MAX);
      name += fmt::format(": {} {}", is_nested ? "nested" : "earlier", history::name(sender.work));
    } else {
      name += ": unknown call";
    }
    return others_.try_emplace(name, process, name).first->second;
  }

  void add_commands() {
    std::map<std::pair<ActorId, history::SentBy>, ShownCall*> latest;
    auto next = calls_.begin();
    for (const Message* const one : lock_commands(record_)) {
      const Message& command = *one;
      if (command.sent > end_) break;
      for (; next != calls_.end() && time_of(next->begin) <= command.sent; ++next) {
        if (!next->name.empty()) latest[{next->actor, next->work}] = &*next;
      }
      if (!is_shown(command.client) || command.reply == "QUEUED" || is_reloaded(record_, command)) {
        continue;
      }

      ShownCall* const call = latest[{command.sender.caller, command.sender.work}];
      const bool is_open = call != nullptr && time_of(call->end) >= command.sent &&
                           record_.event(call->begin).grant == command.sender.grant;
      add_command(command, is_open ? *call->first
                                   : other_work(command.client, command.sender, command.sent));
    }
  }

  void add_command(const Message& command, ShownCall& call) {
    const auto index = static_cast<std::size_t>(&command - record_.history.messages.data());
    const std::string node = record_.node(command.node);
    Entry entry{
        {command.sent, Row::Kind::command, command_text(command), index, index == faulty_.message},
        0,
        &call};
    if (call.begin != kNoEvent && time_of(call.begin) == command.sent) entry.order = call.begin;
    if (std::ranges::count(record_.history.setup.nodes, false, &history::NodeSetup::guarded) > 1) {
      entry.servers = {node};
      entry.command = entry.row.text;
    }

    entry.values = entry.row.text + command.reply;
    entry.may_repeat = std::ranges::all_of(
        command.changes, [](const history::KeyChange& one) { return one.existed == one.exists; });

    // A row stands where the server ran the command. A late write gets one for its sending too.
    const bool is_late = command.ran > command.sent + kNoticeableDelay;
    if (command.ran >= 0 && !is_late && !triggers_fault(command)) entry.row.at = command.ran;
    if (command.ran < 0 && command.reply.empty()) {
      entry.row.text += command.arrived < 0 ? "; it never arrives" : "; no reply";
    } else if (is_late && (!command.changes.empty() || command.ran > end_)) {
      entry.row.text += "; no reply yet";
      Row late{command.ran, Row::Kind::event,
               fmt::format("{} runs the {} that {} sent at {}{}", node, name_of(command),
                           caller_name(record_, command), seconds(command.sent),
                           outcome_text(record_, command))};
      late.is_faulty = entry.row.is_faulty;
      if (command.ran <= end_) entries_.push_back({late});
    } else {
      const bool writes_later =
          !command.changes.empty() && seconds(entry.row.at) != seconds(command.ran);
      entry.row.text += outcome_text(record_, command) +
                        (is_late || writes_later ? "; it runs at " + seconds(command.ran) : "");
    }
    entries_.push_back(std::move(entry));
  }

  // Returns true if a fault began as the command was sent, and the command can stand above it
  // without overtaking what the server did before.
  bool triggers_fault(const Message& command) const {
    bool has_fault = false;
    for (EventIndex i = index_after(record_, command.sent - 1);
         i < record_.history.events.size() && record_.event(i).at < command.ran; ++i) {
      const Event& e = record_.event(i);
      if (e.node == command.node && (e.is_command() || e.changes_key())) return false;
      has_fault |= e.is(Kind::fault_fired) && e.at == command.sent;
    }
    return has_fault;
  }

  // Returns the text of an event that is no call, or "" if the event is left out.
  std::string event_text(EventIndex index) const {
    const Event& e = record_.event(index);
    if (e.is(Kind::key_expired, Kind::key_dropped) && record_.history.setup.evidence.server_keys) {
      const StoredKey* const key = record_.changed_by(index);
      const history::LockSetup* const lock = record_.lock(e.resource);
      if (key == nullptr || lock == nullptr || !contains(record_.masters(*lock, index), e.node)) {
        return "";
      }
      if (e.is(Kind::key_dropped) && record_.returns_after_drop(*key)) return "";

      // If a lock keeps its own expiry times, a command removes the key, and has its own row.
      const auto removes_it = [&](const Message& one) {
        return one.node == e.node && one.ran == e.at && !one.changes.empty();
      };
      if (e.is(Kind::key_expired) && std::ranges::any_of(record_.history.messages, removes_it)) {
        return "";
      }
      return fmt::format("{} for {} {}", record_.key_of(record_.grants[key->grant], key->setter),
                         record_.resource(e.resource),
                         e.is(Kind::key_expired) ? "expires" : "is lost");
    }
    const bool shows_data = finding_ == nullptr || check::is_damage(finding_->check);
    const bool is_listed =
        e.is_uncaught_error() || contains(wrong_clocks_, index) ||
        (e.is(Kind::access_executed) && shows_data) ||
        e.is(Kind::fault_fired, Kind::node_promoted, Kind::loss_notified, Kind::release_skipped);
    return is_listed ? brief(describe(record_, e), 170) : "";
  }

  void add_events() {
    for (EventIndex i = 0, end = index_after(record_, end_); i < end; ++i) {
      const Event& e = record_.event(i);
      const std::string text = event_text(i);
      if (text.empty()) continue;
      entries_.push_back({{e.at, Row::Kind::event, text}, i});
      entries_.back().row.is_fault = e.is(Kind::fault_fired);
      if (e.is_uncaught_error()) entries_.back().row.error = i;
      if (e.changes_key()) entries_.back().servers = {record_.node(e.node)};
    }
  }

  // Merges the same command or event on several servers, and then the rounds of a loop.
  std::vector<Entry> folded() {
    std::vector<Entry> merged, all;
    for (Entry& entry : entries_) {
      const auto twin = std::find_if(merged.rbegin(), merged.rend(), [&](const Entry& one) {
        return one.row.at + check::kTransit < entry.row.at ||
               (one.call == entry.call && !one.servers.empty() && !entry.servers.empty() &&
                !contains(one.servers, entry.servers[0]) && one.command == entry.command &&
                one.row.is_faulty == entry.row.is_faulty &&
                shape_of(record_, one.row.text) == shape_of(record_, entry.row.text));
      });
      const bool is_twin = twin != merged.rend() && twin->row.at + check::kTransit >= entry.row.at;
      if (is_twin) twin->servers.push_back(entry.servers[0]);
      if (!is_twin) merged.push_back(std::move(entry));
    }

    for (Entry& entry : merged) {
      std::ranges::sort(entry.servers);
      const std::string shape = listed(entry.servers) + shape_of(record_, entry.row.text);
      if (!entry.servers.empty()) entry.row.text = listed(entry.servers) + ": " + entry.row.text;
      if (entry.row.kind == Row::Kind::command) {
        auto& loop = entry.call->loop;
        if (const auto known = loop.find(shape);
            known != loop.end() && entry.may_repeat && !entry.row.is_faulty) {
          Entry& first = all[known->second];
          first.last = entry.row.at;
          ++first.count;
          first.varies |= first.values != entry.values;
          continue;
        }
        // Something new ends a loop.
        if (std::ranges::any_of(loop, [&](const auto& one) { return all[one.second].count > 1; })) {
          loop.clear();
        }
        loop[shape] = all.size();
      }
      all.push_back(std::move(entry));
    }
    return all;
  }

  // Returns the call's first heading. The wait of an acquire matters only if it got no lock.
  std::string heading_of(const ShownCall& call) const {
    if (call.begin == kNoEvent || !record_.event(call.begin).is(Kind::acquire_called)) {
      return call.name;
    }
    const Grant* const grant = record_.grant(record_.event(call.begin).grant);
    const bool shows_wait = grant != nullptr && grant->wait > 0 && !grant->acquired &&
                            grant->waiting == history::Waiting::limited;
    return shows_wait ? call.name + ", wait up to " + span(grant->wait) : call.name;
  }

  // Puts a heading above each group of commands. The last heading of a call gets its result.
  std::vector<Row> rows() {
    std::vector<Row> all;
    const ShownCall* current = nullptr;
    std::size_t heading = 0;
    std::set<const ShownCall*> begun;
    for (Entry& entry : folded()) {
      Row& row = entry.row;
      const ShownCall* const call = entry.call;
      if (call != nullptr && call != current) {
        const bool goes_on = call->begin != kNoEvent && !begun.insert(call).second;
        heading = all.size();
        all.push_back(
            {row.at, Row::Kind::call, goes_on ? call->name + " (continued)" : heading_of(*call)});
      }
      current = call;

      if (entry.count > 1) {
        row.text += fmt::format(" ({} times{}, the last at {})", grouped(entry.count),
                                entry.varies ? " with changing values" : "", seconds(entry.last));
      }
      if (row.kind != Row::Kind::call) {
        all.push_back(std::move(row));
        continue;
      }
      if (row.text.empty()) continue;
      all[heading].text += " -> " + row.text;
      if (call->count > 1) {
        all[heading].text +=
            fmt::format(" ({} calls, until {})", grouped(call->count), seconds(row.at));
      } else if (row.at > all[heading].at + kNoticeableDelay) {
        all[heading].text += " at " + seconds(row.at);
      }
    }
    return all;
  }

  // Keeps the beginning, the end, the surroundings of the faulty command, and a few faults.
  static std::vector<Row> shortened(const std::vector<Row>& all) {
    constexpr std::ptrdiff_t kFirst = 8, kAround = 5, kLast = 22;
    if (std::ssize(all) <= kFirst + 2 * kAround + kLast) return all;
    const auto faulty = std::ranges::find_if(all, &Row::is_faulty);

    std::vector<Row> kept;
    bool is_skipping = false;
    std::ptrdiff_t faults = 0;
    for (auto row = all.begin(); row != all.end(); ++row) {
      const bool is_wanted = row - all.begin() < kFirst || all.end() - row <= kLast ||
                             std::abs(row - faulty) <= kAround ||
                             (row->is_fault && faults++ < kAround);
      // A command is useless without its heading.
      if (is_wanted && is_skipping && row->kind == Row::Kind::command) {
        kept.push_back(*std::find_if(std::reverse_iterator(row), all.rend(),
                                     [](const Row& one) { return one.kind == Row::Kind::call; }));
      }
      if (is_wanted) kept.push_back(*row);
      if (!is_wanted && !is_skipping) {
        kept.push_back({row->at, Row::Kind::event, "... (rows are left out)"});
      }
      is_skipping = !is_wanted;
    }
    return kept;
  }

  // Says which callers share a process, and whether clients are left out.
  std::string notes() const {
    std::map<ActorId, std::set<std::string>> processes;
    for (const ShownCall& call : calls_) {
      processes[process_of(call.actor)].insert(record_.actor(call.actor));
    }

    std::vector<std::string> all;
    for (const auto& [process, callers] : processes) {
      if (callers.size() < 2 || !is_shown(process)) continue;
      all.push_back(listed({callers.begin(), callers.end()}) + " are callers in the same process.");
    }
    if (!std::ranges::all_of(processes, [&](const auto& one) { return is_shown(one.first); })) {
      all.emplace_back("The other clients are left out.");
    }
    const auto& messages = record_.history.messages;
    if (!messages.empty() && !record_.keys.empty() &&
        record_.keys.front().set.at < messages.front().sent) {
      all.push_back("The commands before " + seconds(messages.front().sent) +
                    " were not recorded.");
    }
    return fmt::to_string(fmt::join(all, " "));
  }

  const Record& record_;
  const check::Finding* finding_;
  const FaultyCommand& faulty_;
  const std::vector<EventIndex> wrong_clocks_ = initial_clocks(record_);
  Nanos end_ = record_.end;
  std::deque<ShownCall> calls_;
  std::map<std::string, ShownCall> others_;  // The senders that are no calls, by name.
  std::vector<Entry> entries_;
};

}  // namespace

std::string caller_name(const Record& record, const Message& command) {
  return command.sender.caller != 0 ? record.actor(command.sender.caller)
                                    : record.actor(command.client) + "'s process";
}

ValueNames::ValueNames(const Record& record) {
  std::set<std::string> tokens;
  for (const StoredKey& key : record.keys) tokens.insert(token_name(record.history, key.token));
  for (const Grant& one : record.all_grants()) tokens.insert(token_name(record.history, one.token));

  // Find who sent each value first. The token of a refused attempt is on no server, but it has the
  // same place in the same command as a token that is.
  struct Value {
    std::string text, writer, place;
  };
  std::vector<Value> values;
  std::set<std::string> seen, token_places;
  for (const Message* const command : lock_commands(record)) {
    const std::string& line = command->text;
    std::string place = command->script.empty() ? line.substr(0, line.find('<')) : command->script;
    const ActorId caller = command->sender.caller;
    const std::string writer = caller == 0 ? "" : record.actor(caller) + "'s ";
    for (const std::string& text :
         history::digests_in(fmt::format("{} {}", line, fmt::join(command->calls, " ")))) {
      place += '+';
      if (tokens.contains(text)) token_places.insert(place);
      if (seen.insert(text).second) values.push_back({text, writer, place});
    }
  }

  std::map<std::string, std::vector<std::string>> by_name;
  for (const auto& [text, writer, place] : values) {
    const bool is_token = tokens.contains(text) || token_places.contains(place);
    by_name[writer + (is_token ? "token" : "value")].push_back(text);
  }
  for (const auto& [name, texts] : by_name) {
    for (std::size_t i = 0; i < texts.size(); ++i) {
      const std::string number = texts.size() == 1 ? "" : fmt::format(" {}", i + 1);
      names_[texts[i]] = fmt::format("<{}{}>", name, number);
    }
  }
}

std::string ValueNames::in(std::string text) const {
  for (const std::string& digest : history::digests_in(text)) {
    if (names_.contains(digest)) boost::replace_all(text, digest, names_.at(digest));
  }
  return text;
}

Transcript transcribe(const Record& record, const check::Finding* finding,
                      const FaultyCommand& faulty, const std::vector<Row>& more) {
  return Transcriber(record, finding, faulty).transcript(more);
}

}  // namespace holdfast::report
