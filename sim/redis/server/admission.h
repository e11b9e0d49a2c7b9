// The checks that may reject, postpone or queue a command before it runs.
#pragma once

#include "sim/redis/clients/client_limits.h"
#include "sim/redis/clients/sessions.h"
#include "sim/redis/server/injected_errors.h"

namespace holdfast::sim::redis {

class Instance;

class Admission {
 public:
  explicit Admission(Instance& server) : server_(server) {}
  void configure();  // Applies the current settings.
  InjectedErrors& injected_errors() { return injected_errors_; }

  // -- Commands from clients
  // Returns false on an ordinary master, where admit() passes every unprotected command of a
  // session without mode flags. Each condition that a check depends on must appear here.
  bool is_needed() const;
  enum class Outcome : std::uint8_t { runs, replied, held };
  // Checks a command. Sets `reply` if it is rejected or queued. CLIENT PAUSE holds it instead.
  Outcome admit(SessionId session, const CommandSpec& spec, const Command& command, Reply& reply);
  // Builds the error reply. A rejection inside MULTI makes EXEC fail; a rejected EXEC ends MULTI.
  Reply reject(SessionId session, const CommandSpec* spec, std::string_view error);
  const ClientLimits& client_limits(SessionId session) const;

  // -- Scripts. Both checks return an error, or "" to pass.
  // Checks whether a script with these ScriptFlags may start. `read_only` is set for EVAL_RO.
  std::string_view check_script(std::uint32_t flags, bool read_only);
  // Checks a redis.call() of the running script. `spec` is null for an unknown command.
  std::string check_script_call(const CommandSpec* spec, const Command& command);
  // Lets scripts call DEBUG SLEEP, for DEBUG SET-DISABLE-DENY-SCRIPTS. Redis permits every
  // `noscript` command then, but SCRIPT FLUSH, for example, would free the running script.
  void allow_sleep_in_scripts(bool allowed) { scripts_may_sleep_ = allowed; }

  // -- Reasons to refuse commands
  bool is_read_only() const;
  bool is_stale() const;  // The master link is down and replica-serve-stale-data is off.
  bool lacks_replicas();
  std::string_view disk_error();  // Returns the MISCONF error after a failed save, otherwise "".

 private:
  std::string check_command(const Session& session, const CommandSpec& spec, const Command& command,
                            std::uint32_t flags);
  std::string_view script_write_error(const CommandSpec& spec);

  Instance& server_;
  InjectedErrors injected_errors_;
  ClientLimits limits_;
  ClientLimits unauthenticated_limits_;
  bool needed_by_configuration_ = false;
  bool scripts_may_sleep_ = false;
};

}  // namespace holdfast::sim::redis
