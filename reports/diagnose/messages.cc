#include "reports/diagnose/messages.h"

#include <array>

namespace holdfast::report {

using history::Message;

bool is_lock_command(const Record& record, const Message& message) {
  constexpr auto kHousekeeping = std::to_array<std::string_view>(
      {"ASKING", "AUTH", "CLIENT", "CLUSTER", "COMMAND", "HELLO", "INFO", "MULTI", "PING", "QUIT",
       "ROLE", "SCRIPT", "SELECT"});
  const bool is_relevant =
      record.stores_locks(message.node) || record.history.setup.is_application();
  return message.client != 0 && !message.is_reply && is_relevant &&
         std::ranges::count(kHousekeeping, name_of(message)) == 0;
}

bool can_cause(const Record& record, const Message& command, const Event& e) {
  return e.is_command() && e.actor != 0 && !command.is_reply &&
         std::tuple(command.ran, command.sent, command.node, command.client) ==
             std::tuple(e.at, e.sent_at(), e.node, record.history.setup.process_of(e.actor));
}

std::string name_of(const Message& command) {
  if (command.text.starts_with("EVAL")) return "script";
  return command.text.substr(0, command.text.find(' '));
}

// The commands of a pipeline share their times.
// Of those, the first write creates a key, and the last one changes or deletes it.
const Message* command_behind(const Record& record, EventIndex index) {
  if (index == kNoEvent) return nullptr;
  const Event& e = record.event(index);
  const Message* found = nullptr;
  for (const Message& command : record.history.messages) {
    if (!can_cause(record, command, e)) continue;
    const bool is_better =
        command.writes && !(found != nullptr && found->writes && e.is(Kind::key_set));
    if (found == nullptr || is_better) found = &command;
  }
  return found;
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

}  // namespace holdfast::report
