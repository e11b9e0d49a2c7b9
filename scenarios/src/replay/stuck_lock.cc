#include "scenarios/src/replay/stuck_lock.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>

#include "reports/check/record/effects.h"
#include "reports/check/thresholds.h"
#include "reports/diagnose/messages.h"
#include "reports/explain/transcript.h"
#include "reports/render/wrap.h"
#include "reports/text/plain_text.h"
#include "scenarios/src/worlds/simulated/sim_run.h"
#include "sim/core/message_log.h"

namespace holdfast::replay {
namespace {

using Row = report::Transcript::Row;

class StuckLock {
 public:
  explicit StuckLock(report::ViolationRun& run)
      : record_(run.history),
        finding_(run.explanation.finding),
        rows_(run.explanation.transcript.rows) {
    // A waiter that polls knows only the state that its last command has met.
    const Nanos pause = check::longest_pause_of_waiter(waiter_.setup->ttl, waiter_.setup->poll);
    if (!polls_.empty() && polls_.back()->ran >= std::max<Nanos>(0, at_ - pause)) {
      at_ = std::min(at_, polls_.back()->ran);
    }
  }

  history::Nanos time() const { return at_; }

  // Adds the rows, given the keys of all servers at time().
  void add_rows(const std::vector<simulated::ServerKey>& all) {
    add(Row::Kind::call,
        fmt::format("Why {} does not get {}:", record_.actor(waiter_.actor), lock_));
    const history::Message* write = nullptr;
    for (const history::NodeId node : record_.masters(*waiter_.setup, index_after(record_, at_))) {
      const history::Message* const on_node = add_keys(node, all);
      if (write == nullptr) write = on_node;
    }
    if (const report::Grant* const owner = find_owner(write)) add_release(*owner);
    add_waiter();
  }

 private:
  using Nanos = history::Nanos;

  // Returns the waiter's latest acquire at the time of the harm, which may lie between two tries.
  const report::Grant& call_at_harm() const {
    const report::Grant* call = record_.grant(finding_.first_grant);
    if (call->called.at <= finding_.harmed_at()) return *call;
    for (const report::Grant& one : record_.all_grants()) {
      const bool is_same_wait = one.actor == call->actor && one.lock == call->lock;
      if (is_same_wait && one.called.at <= finding_.harmed_at()) call = &one;
    }
    return *call;
  }

  void add(Row::Kind kind, std::string text, const history::Message* command = nullptr) {
    Row& row =
        rows_.emplace_back(Row{finding_.harmed_at(), kind, value_names_.in(std::move(text))});
    if (command == nullptr) return;
    row.message = static_cast<std::size_t>(command - record_.history.messages.data());
  }

  static bool names(const history::Message& command, const simulated::ServerKey& key) {
    const auto names_it = [&](const std::string& text) {
      return (text + " ").find(" " + key.name + " ") != std::string::npos;
    };
    return names_it(command.text) || std::ranges::any_of(command.calls, names_it);
  }

  // Adds the lock's keys on one server, first those that the waiter asks about. Returns the last
  // write of the first key, or null.
  const history::Message* add_keys(history::NodeId node, std::vector<simulated::ServerKey> keys) {
    constexpr std::size_t kMostKeys = 3;  // A lock, its queue and its counter.
    const std::string server = record_.node(node);
    if (is_active(record_, {history::Kind::node_crashed, 0, node}, index_after(record_, at_))) {
      add(Row::Kind::command, server + " is down");
      return nullptr;
    }

    std::erase_if(keys, [&](const auto& key) {
      const auto stores_it = [&](const history::LockSetup& other) {
        return &other != waiter_.setup && report::contains(other.keys, key.name);
      };
      return key.node != node || (!report::contains(waiter_.setup->keys, key.name) &&
                                  std::ranges::any_of(record_.history.setup.locks, stores_it));
    });
    if (keys.empty()) {
      add(Row::Kind::command, server + " has no key that can block the lock");
    }
    std::ranges::stable_sort(keys, std::greater(), [&](const simulated::ServerKey& key) {
      const auto asks_for_it = [&](const history::Message* poll) { return names(*poll, key); };
      return std::tuple(report::contains(waiter_.setup->keys, key.name) || key.name == lock_,
                        std::ranges::any_of(polls_, asks_for_it),
                        key.name.find(lock_) != std::string::npos);
    });
    const auto is_lock = [&](const auto& key) {
      return report::contains(waiter_.setup->keys, key.name);
    };
    if (!keys.empty() && waiter_.setup->keys.size() == 1 && std::ranges::none_of(keys, is_lock)) {
      add(Row::Kind::command,
          fmt::format("{} does not have the key {}", server, waiter_.setup->keys.front()));
    }

    for (const simulated::ServerKey& key : keys | std::views::take(kMostKeys)) add_key(server, key);
    if (keys.size() > kMostKeys) {
      add(Row::Kind::command,
          fmt::format("{} has {}", server, report::counted(keys.size() - kMostKeys, "other key")));
    }
    return keys.empty() ? nullptr : last_write(keys.front());
  }

  // Returns the command that the server has noted for the key, or null if no client has sent it.
  const history::Message* last_write(const simulated::ServerKey& key) const {
    for (const history::Message& one : record_.history.messages | std::views::reverse) {
      const bool has_run = one.client != 0 && one.ran >= 0 && one.ran <= at_;
      if (has_run && one.node == key.node && one.number == key.command) {
        return one.writes && names(one, key) ? &one : nullptr;
      }
    }
    return nullptr;
  }

  void add_key(const std::string& server, const simulated::ServerKey& key) {
    constexpr std::size_t kWidth = 64;  // Three members of a collection.
    const auto shown = [](const std::string& bytes) {
      return report::shortened(history::token_text(bytes), kWidth);
    };
    std::string text = fmt::format("{} has {} = {}", server, shown(key.name), shown(key.value));
    const Nanos deadline = key.deadline;
    if (deadline == history::kNoTtl) text += ", without a TTL";
    if (deadline >= at_) text += ", which expires at " + report::seconds(deadline);

    const history::Message* const write = last_write(key);
    if (write != nullptr) {
      text += fmt::format("; {} last changed it at {}, with {}", sender_text(*write),
                          report::seconds(write->ran), command_word(*write));
    }
    add(Row::Kind::command, text, write);
  }

  std::string sender_text(const history::Message& command) const {
    const std::string caller = caller_name(record_, command);
    return command.sender.is_call() ? fmt::format("{}'s {}", caller, name(command.sender.work))
                                    : caller;
  }

  static std::string command_word(const history::Message& command) {
    return command.script.empty() ? report::name_of(command) : "a script";
  }

  // Returns the acquire whose key the diagnosis blames, or else the one behind `write` if it
  // has crashed or nobody has held the lock, or else the last holder. May return null.
  const report::Grant* find_owner(const history::Message* write) const {
    const report::Grant& blamed = record_.grants[finding_.grant];
    if (finding_.grant != 0 && &blamed != &waiter_ && blamed.called.at <= at_) return &blamed;
    const report::Grant* writer = write == nullptr ? nullptr : record_.grant(write->sender.grant);
    if (writer != nullptr && !writer->acquired &&
        writer->time_of(writer->returned, INT64_MAX) >= at_) {
      writer = nullptr;
    }
    if (writer != nullptr && writer->crashed.happened()) return writer;
    for (const check::GrantIndex one :
         record_.of_lock[waiter_.lock].acquired | std::views::reverse) {
      if (record_.grants[one].returned.at <= at_) return &record_.grants[one];
    }
    return writer;
  }

  void add_release(const report::Grant& owner) {
    const auto is_past = [&](const check::Moment& one) { return one.happened() && one.at <= at_; };
    const std::string name = record_.actor(owner.actor);
    if (!is_past(owner.release_called)) {
      std::string text = name + " has not released it";
      if (is_past(owner.crashed)) {
        text = fmt::format("{}'s process crashed at {}, before any release", name,
                           report::seconds(owner.crashed.at));
      }
      if (is_past(owner.returned) && !owner.acquired) {
        text = name + "'s acquire failed, so it had nothing to release";
      }
      return add(Row::Kind::command, text);
    }

    const check::Interval call{owner.release_called.at,
                               std::min(at_, owner.time_of(owner.release_returned, at_))};
    const auto commands = commands_of_call(record_, owner.actor, call);
    const std::string start = fmt::format("{}'s release at {}", name, report::seconds(call.begin));
    if (commands.empty()) return add(Row::Kind::command, start + " sent no command");
    const history::Message& last = *commands.back();
    add(Row::Kind::command,
        fmt::format("during {}, {} last sent {}{}", start, caller_name(record_, last),
                    command_word(last),
                    last.reply.empty() ? ", which got no reply" : " -> " + last.reply),
        &last);
  }

  void add_waiter() {
    const std::string name = record_.actor(waiter_.actor);
    if (!polls_.empty()) {
      const history::Message& last = *polls_.back();
      add(Row::Kind::command,
          fmt::format("{} last sent {} at {}", caller_name(record_, last), command_word(last),
                      report::seconds(last.sent)),
          &last);
    }
    if (waiter_.time_of(waiter_.returned, INT64_MAX) > finding_.harmed_at()) {
      add(Row::Kind::command, name + " is still in its acquire");
      rows_.back().is_wait = true;
    } else if (polls_.empty()) {
      add(Row::Kind::command, name + "'s acquire sent no command");
    }
  }

  const report::Record record_;
  const check::Finding& finding_;
  std::vector<Row>& rows_;
  const report::ValueNames value_names_{record_};
  const report::Grant& waiter_ = call_at_harm();
  const std::string lock_ = record_.resource(waiter_.resource);
  Nanos at_ = finding_.harmed_at();
  const std::vector<const history::Message*> polls_ =
      commands_of_call(record_, waiter_.actor, {waiter_.called.at, at_});
};

}  // namespace

void show_stuck_lock(const model::Scenario& scenario, report::ViolationRun& run) {
  // A log that is full may lack the commands that matter.
  const check::Finding& finding = run.explanation.finding;
  if (finding.check != check::Check::progress || finding.is_limit() ||
      finding.seen == check::Cause::gives_up_early || !run.rerun_identical ||
      run.history.messages.size() >= sim::MessageLog::kCapacity) {
    return;
  }
  StuckLock stuck(run);
  stuck.add_rows(simulated::SimRun(scenario).keys_at(run.seed, stuck.time()));
}

void show_failed_comparison(const model::Scenario& scenario, report::ViolationRun& run) {
  const report::Record record(run.history);
  std::vector<Row>& rows = run.explanation.transcript.rows;
  const auto row = std::ranges::find_if(rows, [&](const Row& one) {
    return one.message && spares_own_key(record, run.history.messages[*one.message]);
  });
  if (row == rows.end() || !run.rerun_identical) return;

  const history::Message& command = run.history.messages[row->message.value_or(0)];
  const auto [stored, sent] = simulated::SimRun(scenario).values_of(run.seed, command);
  if (sent.empty() || std::ranges::find_first_of(sent, stored) != sent.end()) return;

  const auto row_of = [&](std::string text, const std::vector<std::string>& values) {
    for (const std::string& value : values) text += " " + history::token_text(value);
    return Row{row->at, Row::Kind::command, std::move(text)};
  };
  rows.insert(row + 1, {row_of("the key has:", stored), row_of("it was sent:", sent)});
}

}  // namespace holdfast::replay
