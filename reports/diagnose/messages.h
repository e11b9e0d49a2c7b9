// Finds Redis commands among the recorded messages of a history.
#pragma once

#include <string>
#include <vector>

#include "reports/check/record/record.h"

namespace holdfast::report {

// Returns false for a message that is no command, only sets up a connection, or goes to a server
// without locks.
bool is_lock_command(const Record& record, const history::Message& message);
bool is_housekeeping(const history::Message& command);  // Such as AUTH or MULTI.
// Returns true if the server ran the write, which may be null, without looking at any value.
bool compares_nothing(const history::Message* write);
// Returns true if a holder's release or renewal has looked at its own key, and changed nothing.
bool spares_own_key(const Record& record, const history::Message& command);
bool has_caused(const history::Message& command, const Event& e);

// Returns all commands for which is_lock_command() is true, in the order of their sending.
std::vector<const history::Message*> lock_commands(const Record& record);
// Returns the commands that the client's process sent during `time`. An empty interval stands for
// its one instant.
std::vector<const history::Message*> commands_during(const Record& record, history::ActorId client,
                                                     check::Interval time);
// Likewise, but without those that are known to come from another caller or from background work.
std::vector<const history::Message*> commands_of_call(const Record& record, history::ActorId caller,
                                                      check::Interval time);
// Returns the recorded sender of a command event, as findings name it.
LockCall sending_call(const Record& record, const Event& command);
// Returns the command that caused an event, or null. `index` may be kNoEvent.
const history::Message* command_behind(const Record& record, const Event& e);
inline const history::Message* command_behind(const Record& record, EventIndex index) {
  return index == kNoEvent ? nullptr : command_behind(record, record.event(index));
}
std::string name_of(const history::Message& command);  // Such as "GET", or "script".

}  // namespace holdfast::report
