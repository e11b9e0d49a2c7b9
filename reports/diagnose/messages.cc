#include "reports/diagnose/messages.h"

#include <array>

namespace holdfast::report {

using history::Message;

bool is_housekeeping(const Message& command) {
  constexpr auto kHousekeeping = std::to_array<std::string_view>(
      {"ASKING", "AUTH", "CLIENT", "CLUSTER", "COMMAND", "HELLO", "INFO", "MULTI", "PING", "QUIT",
       "ROLE", "SCRIPT", "SELECT"});
  return std::ranges::count(kHousekeeping, name_of(command)) > 0;
}

bool is_lock_command(const Record& record, const Message& message) {
  const bool is_relevant =
      record.stores_locks(message.node) || record.history.setup.is_application();
  return message.client != 0 && !message.is_reply && is_relevant && !is_housekeeping(message);
}

static bool has_comparison(const std::string& call) {
  return call.find(" IFEQ ") != call.npos || call.find(" IFDEQ ") != call.npos;
}

bool compares_nothing(const Message* write) {
  constexpr auto kBlind =
      std::to_array<std::string_view>({"DEL", "UNLINK", "SET", "SETEX", "PSETEX", "GETSET", "INCR",
                                       "INCRBY", "DECR", "DECRBY", "EXPIRE", "PEXPIRE", "EXPIREAT",
                                       "PEXPIREAT", "PERSIST", "EXISTS", "TTL", "PTTL", "PUBLISH"});
  const auto is_blind = [&](const std::string& call) {
    return std::ranges::count(kBlind, call.substr(0, call.find(' '))) > 0 && !has_comparison(call);
  };
  if (write == nullptr) return false;
  return write->calls.empty() ? is_blind(write->text) : std::ranges::all_of(write->calls, is_blind);
}

bool spares_own_key(const Record& record, const Message& command) {
  using enum history::SentBy;
  const history::Sender& sender = command.sender;
  const bool compares = !command.calls.empty() || has_comparison(command.text);
  const bool is_upkeep =
      sender.work == release || sender.work == extend || sender.work == background;
  if (!compares || !is_upkeep || command.failed || command.ran < 0 || !command.changes.empty()) {
    return false;
  }

  const EventIndex index = index_after(record, command.ran);
  return std::ranges::any_of(record.all_grants(), [&](const Grant& grant) {
    const bool is_senders =
        sender.grant == 0 ? sender.caller == grant.actor : sender.grant == grant.id;
    return is_senders && grant.acquired && record.own_key_at(command.node, grant, index) != nullptr;
  });
}

bool has_caused(const Message& command, const Event& e) {
  return e.is_command() && e.actor != 0 && command.client != 0 &&
         std::tie(command.node, command.ran, command.number) == std::tie(e.node, e.at, e.command);
}

std::string name_of(const Message& command) {
  if (command.text.starts_with("EVAL")) return "script";
  return command.text.substr(0, command.text.find(' '));
}

const Message* command_behind(const Record& record, const Event& e) {
  for (const Message& command : record.history.messages) {
    if (has_caused(command, e)) return &command;
  }
  return nullptr;
}

std::vector<const Message*> lock_commands(const Record& record) {
  std::vector<const Message*> all;
  for (const Message& command : record.history.messages) {
    if (is_lock_command(record, command)) all.push_back(&command);
  }
  return all;
}

std::vector<const Message*> commands_during(const Record& record, history::ActorId client,
                                            check::Interval time) {
  std::vector<const Message*> all;
  const history::ActorId process = record.history.setup.process_of(client);
  for (const Message& command : record.history.messages) {
    const bool is_in_time =
        command.sent == time.begin || (command.sent > time.begin && command.sent < time.end);
    if (is_in_time && command.client == process && is_lock_command(record, command)) {
      all.push_back(&command);
    }
  }
  return all;
}

std::vector<const Message*> commands_of_call(const Record& record, history::ActorId caller,
                                             check::Interval time) {
  std::vector<const Message*> all = commands_during(record, caller, time);
  std::erase_if(all, [&](const Message* one) {
    return one->sender.work == history::SentBy::background ||
           (one->sender.caller != 0 && one->sender.caller != caller);
  });
  return all;
}

LockCall sending_call(const Record& record, const Event& command) {
  using enum LockCall;
  constexpr std::array kCalls{unknown, acquire, acquire, renewal, hold, release, background};
  const LockCall call = kCalls.at(static_cast<std::size_t>(command.sent_by));
  const Grant* const grant = record.grant(command.grant);
  const bool renews = grant != nullptr && grant->watchdog && !command.is(Kind::key_deleted);
  return call == background && renews ? renewal : call;
}

}  // namespace holdfast::report
