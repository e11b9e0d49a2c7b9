// EVAL, EVALSHA and SCRIPT (conformance cases L2 to L4).
#include "sim/redis/commands/command.h"
#include "sim/redis/scripting/functions.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

void run_script(Execution& run, Script& script, std::size_t keys, bool read_only) {
  run.server.scripts().note_use(script);
  const std::string_view error = run.server.admission().check_script(script.flags, read_only);
  if (!error.empty()) return run.error(error);
  run.server.scripts().run(script, run, keys, read_only);
}

void eval_generic(Execution& run, bool read_only) {
  const std::size_t keys = run.script_key_count();
  std::string error;
  Script* script = run.server.scripts().load(run[1], ScriptEngine::LoadedBy::eval, error);
  if (script == nullptr) return run.error(error);
  run_script(run, *script, keys, read_only);
}
void eval(Execution& run) { eval_generic(run, false); }
void eval_ro(Execution& run) { eval_generic(run, true); }

void evalsha_generic(Execution& run, bool read_only) {
  const std::string_view no_script = run.process.version().script_texts->no_script;
  if (run[1].size() != 40) return run.error(no_script);
  const std::size_t keys = run.script_key_count();
  Script* script = run.server.scripts().find(run[1]);
  if (script == nullptr) return run.error(no_script);
  run_script(run, *script, keys, read_only);
}
void evalsha(Execution& run) { evalsha_generic(run, false); }
void evalsha_ro(Execution& run) { evalsha_generic(run, true); }

void fcall_generic(Execution& run, bool read_only) {
  Script* function = run.server.scripts().functions().find(run[1]);
  if (function == nullptr) return run.error("ERR Function not found");
  const std::size_t keys = run.script_key_count("ERR Bad number of keys provided");
  run_script(run, *function, keys, read_only);
}
void fcall(Execution& run) { fcall_generic(run, false); }
void fcall_ro(Execution& run) { fcall_generic(run, true); }

void script_load(Execution& run) {
  std::string error;
  const Script* script =
      run.server.scripts().load(run[2], ScriptEngine::LoadedBy::script_load, error);
  if (script == nullptr) return run.error(error);
  run.bulk(script->sha);
}

void script_exists(Execution& run) {
  run.array();
  for (std::size_t i = 2; i < run.size(); ++i) {
    run.reply.elements.push_back(
        Reply::number(run.server.scripts().find(run[i]) != nullptr ? 1 : 0));
  }
}

void script_flush(Execution& run) {
  const bool mode =
      run.size() == 3 && (equals_lowercase(run[2], "async") || equals_lowercase(run[2], "sync"));
  if (run.size() > 2 && !mode) {
    return run.error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  }
  run.server.scripts().flush();
  run.ok();
}

// SCRIPT KILL only stops EVAL scripts, and FUNCTION KILL only stops functions.
void kill(Execution& run, bool function) {
  ScriptEngine& scripts = run.server.scripts();
  if (!scripts.is_slow()) return run.error("NOTBUSY No scripts in execution right now.");
  if (scripts.has_written()) {
    return run.error(
        "UNKILLABLE Sorry the script already executed write commands against the dataset. You can "
        "either wait the script termination or kill the server in a hard way using the SHUTDOWN "
        "NOSAVE command.");
  }
  if (scripts.running().is_function != function) return run.error(scripts.busy_error());

  scripts.abort_script(ScriptEngine::AbortReason::killed);
  run.server.slow_script().end_step();
  run.ok();
}
void script_kill(Execution& run) { kill(run, false); }
void function_kill(Execution& run) { kill(run, true); }

constexpr std::uint32_t kEvalFlags = kScript | kNumKeys | kNoScript | kStale | kSkipsMonitor;
constexpr CommandSpec kScriptCommands[] = {
    {"eval", -3, kEvalFlags | kMayReplicate, 0, 0, 0, eval},
    {"evalsha", -3, kEvalFlags | kMayReplicate, 0, 0, 0, evalsha},
    {"eval_ro", -3, kEvalFlags | kReads | kSince70, 0, 0, 0, eval_ro},
    {"evalsha_ro", -3, kEvalFlags | kReads | kSince70, 0, 0, 0, evalsha_ro},
    {"fcall", -3, kEvalFlags | kSince70 | kMayReplicate, 0, 0, 0, fcall},
    {"fcall_ro", -3, kEvalFlags | kSince70 | kReads, 0, 0, 0, fcall_ro},
    {"script", -2, kContainer, 0, 0, 0, nullptr},
    {"script|load", 3, kNoScript | kStale, 0, 0, 0, script_load},
    {"script|exists", -3, kNoScript, 0, 0, 0, script_exists},
    {"script|flush", -2, kNoScript, 0, 0, 0, script_flush},
    {"script|kill", 2, kNoScript | kAllowBusy, 0, 0, 0, script_kill},
    {"function|kill", 2, kNoScript | kAllowBusy, 0, 0, 0, function_kill},
};

}  // namespace

std::span<const CommandSpec> script_commands() { return kScriptCommands; }

}  // namespace holdfast::sim::redis
