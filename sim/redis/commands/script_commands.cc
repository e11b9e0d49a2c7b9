// EVAL, EVALSHA and SCRIPT (conformance cases L2 to L4).
#include "sim/redis/commands/command.h"
#include "sim/redis/scripting/functions.h"
#include "sim/redis/server/instance.h"

namespace holdfast::sim::redis {

namespace {

void run_script(Execution& run, Script& script, std::size_t keys) {
  const bool read_only = (run.spec.flags & kReads) != 0;  // The _RO variants.
  run.server.scripts().note_use(script);
  const std::string_view error = run.server.admission().check_script(script.flags, read_only);
  if (!error.empty()) return run.error(error);
  run.server.scripts().run(script, run, keys, read_only);
}

void eval(Execution& run) {
  const std::size_t keys = run.script_key_count();
  run_script(run, run.server.scripts().load(run[1], ScriptEngine::LoadedBy::eval), keys);
}

void evalsha(Execution& run) {
  const std::string_view no_script = run.process.version().script_texts->no_script;
  if (run[1].size() != 40) return run.error(no_script);
  const std::size_t keys = run.script_key_count();
  Script* script = run.server.scripts().find(run[1]);
  if (script == nullptr) return run.error(no_script);
  run_script(run, *script, keys);
}

void fcall(Execution& run) {
  Script* function = run.server.scripts().functions().find(run[1]);
  if (function == nullptr) return run.error("ERR Function not found");
  const std::size_t keys = run.script_key_count("ERR Bad number of keys provided");
  run_script(run, *function, keys);
}

void script_load(Execution& run) {
  run.bulk(run.server.scripts().load(run[2], ScriptEngine::LoadedBy::script_load).sha);
}

void script_exists(Execution& run) {
  run.array();
  for (std::size_t i = 2; i < run.size(); ++i) {
    run.reply.elements.push_back(
        Reply::number(run.server.scripts().find(run[i]) != nullptr ? 1 : 0));
  }
}

void script_flush(Execution& run) {
  if (!run.has_valid_flush_mode(2)) {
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
    {"eval_ro", -3, kEvalFlags | kReads | kSince70, 0, 0, 0, eval},
    {"evalsha_ro", -3, kEvalFlags | kReads | kSince70, 0, 0, 0, evalsha},
    {"fcall", -3, kEvalFlags | kSince70 | kMayReplicate, 0, 0, 0, fcall},
    {"fcall_ro", -3, kEvalFlags | kSince70 | kReads, 0, 0, 0, fcall},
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
