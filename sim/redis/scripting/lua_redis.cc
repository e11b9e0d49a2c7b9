// The Lua `redis` library.
#include <algorithm>
#include <span>
#include <string>
#include <string_view>

#include "sim/redis/scripting/functions.h"
#include "sim/redis/scripting/lua_conversion.h"
#include "sim/redis/scripting/lua_sandbox.h"
#include "sim/redis/scripting/script_engine.h"
#include "sim/redis/scripting/sha1.h"
#include "sim/redis/server/instance.h"

namespace holdfast::sim::redis {

namespace {

// -- The cost of a command, excluding the fixed cost of redis.call
// The unit is Lua instructions, of which 100,000 take one millisecond.

constexpr std::int64_t kInstructionsPerElement = 25;
constexpr std::int64_t kBytesCopiedPerInstruction = 10;

std::int64_t byte_cost(std::size_t bytes) {
  return static_cast<std::int64_t>(bytes) / kBytesCopiedPerInstruction;
}

// These commands visit every key in the database.
constexpr std::string_view kKeyspaceScans[] = {"keys", "scan", "flushdb", "flushall"};

// These commands may traverse a whole value. For all others the reply size reflects the cost.
constexpr std::string_view kValueScans[] = {"zinterstore", "lrem",        "linsert", "lpos",
                                            "lindex",      "lset",        "ltrim",   "del",
                                            "dump",        "rename",      "getdel",  "sinter",
                                            "sinterstore", "sunionstore", "sdiff",   "sdiffstore"};

bool is_one_of(std::string_view name, std::span<const std::string_view> names) {
  return std::ranges::find(names, name) != names.end();
}

// Returns the cost of reading keys and values. Call it before the command, which may delete them.
std::int64_t cost_of(const Command& command, const Dataset& data) {
  std::int64_t work = 1;
  for (std::size_t i = 1; i < command.size(); ++i) work += byte_cost(command[i].size());
  const CommandSpec* const spec = find_command(command);
  if (spec == nullptr || !has_valid_arity(*spec, command.size())) return work;
  if (is_one_of(spec->name, kKeyspaceScans)) {
    return work + static_cast<std::int64_t>(data.keys().size()) * kInstructionsPerElement;
  }
  if (!is_one_of(spec->name, kValueScans)) return work;
  for_each_key(*spec, command, [&](std::string_view key) {
    const Entry* const entry = data.keys().find(key);
    if (entry == nullptr) return;
    work += static_cast<std::int64_t>(entry->value.elements()) * kInstructionsPerElement +
            byte_cost(entry->value.text.size());
  });
  return work;
}

// Returns the cost of building a reply and converting it to Lua.
std::int64_t cost_of(const Reply& reply) {
  std::int64_t work = byte_cost(reply.text.size());
  for (const Reply& element : reply.elements) work += kInstructionsPerElement + cost_of(element);
  return work;
}

// -- Lua functions

const ScriptErrorTexts& texts_of(lua_State* lua) { return *engine_of(lua).version().script_texts; }

// Builds a command from the Lua arguments. Pushes an error and returns false if they are invalid.
bool take_command(lua_State* lua, Command& command) {
  const int count = lua_gettop(lua);
  if (count == 0) {
    push_error(lua, texts_of(lua).no_argument, false);
    return false;
  }
  command.clear();
  std::size_t bytes = 0;
  for (int i = 1; i <= count; ++i) {
    if (!add_argument(lua, i, command)) {
      push_error(lua, texts_of(lua).bad_argument, false);
      return false;
    }
    bytes += command[command.size() - 1].size();
    check_buffer_size(lua, bytes);
  }
  return true;
}

// Pushes the error for a command that was rejected before it ran. `text` includes the error code.
void push_rejection(lua_State* lua, std::string_view text) {
  if (!texts_of(lua).prefix_location) return push_error(lua, text, true);
  const bool plain = text.starts_with("ERR ");
  push_error(lua, plain ? std::string(text.substr(4)) : "-" + std::string(text), false);
}

// Runs the command given by the Lua arguments and pushes its reply. Returns true for an error.
bool run_command(lua_State* lua) {
  ScriptEngine& engine = engine_of(lua);
  engine.count_instructions(lua, kInstructionsPerCall);
  Command& command = engine.call_buffer();
  if (!take_command(lua, command)) return true;
  lua_settop(lua, 0);  // Drop the arguments, which may fill the whole stack.
  Reply& reply = engine.call_reply();
  reply.type = Reply::Type::nil;
  reply.text.clear();
  reply.elements.clear();
  const std::int64_t work = engine.running().may_run_long ? cost_of(command, engine.data()) : 0;
  const bool ran = engine.caller().server.call_from_script(command, reply);
  if (work > 0) engine.count_call(work + cost_of(reply));
  ran ? push_reply(lua, reply) : push_rejection(lua, reply.text);
  if (!reply.is_error()) return false;
  // Redis adds this field to the error table, and scripts can see it.
  lua_pushboolean(lua, 1);
  lua_setfield(lua, -2, "ignore_error_stats_update");
  return true;
}

int redis_call(lua_State* lua) {
  if (run_command(lua)) return raise_pushed_error(lua);
  return 1;
}

int redis_pcall(lua_State* lua) {
  run_command(lua);
  return 1;
}

int redis_sha1hex(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise_error(lua, "wrong number of arguments");
  const std::string hex = sha1_hex(lua_isstring(lua, 1) != 0 ? text_at(lua, 1) : "");
  lua_pushlstring(lua, hex.data(), hex.size());
  return 1;
}

// Implements redis.error_reply. Since Redis 7.0, a one-word message gets the prefix "ERR".
int redis_error_reply(lua_State* lua) {
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
    push_error(lua, "wrong number or type of arguments", false);
    return 1;
  }
  std::string_view text = lua_tostring(lua, 1);
  if (!text.empty() && text.front() == '-') text.remove_prefix(1);
  if (texts_of(lua).prefix_location) {
    push_error(lua, lua_tostring(lua, 1), true);
  } else {
    push_error(lua, text, text.find(' ') != std::string_view::npos);
  }
  return 1;
}

int redis_status_reply(lua_State* lua) {
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
    push_error(lua, "wrong number or type of arguments", false);
    return 1;
  }
  lua_createtable(lua, 0, 1);
  lua_pushvalue(lua, 1);
  lua_setfield(lua, -2, "ok");
  return 1;
}

int no_op(lua_State*) { return 0; }

// Raises an error such as "redis.log() requires two arguments or more."
int raise_usage_error(lua_State* lua, std::string_view function, std::string_view text) {
  return raise_error(lua, std::string(texts_of(lua).api).append(function).append(text));
}

int redis_log(lua_State* lua) {
  constexpr lua_Number kWarning = 3;
  if (lua_gettop(lua) < 2) {
    return raise_usage_error(lua, ".log()", " requires two arguments or more.");
  }
  if (lua_isnumber(lua, 1) == 0) {
    return raise_error(lua, "First argument must be a number (log level).");
  }
  const lua_Number level = lua_tonumber(lua, 1);
  const bool valkey = engine_of(lua).version().is_valkey();
  if (level <= -1 || level >= kWarning + 1) {
    return raise_error(lua, valkey ? "Invalid log level." : "Invalid debug level.");
  }
  return 0;
}

// Selects the protocol for the replies of redis.call and for booleans that the script returns.
int redis_setresp(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise_usage_error(lua, ".setresp()", " requires one argument.");
  const auto version = lua_tointeger(lua, 1);
  if (version != 2 && version != 3) return raise_error(lua, "RESP version must be 2 or 3.");
  engine_of(lua).set_resp3(version == 3);
  return 0;
}

// Selects whether the script's later writes go to the AOF, the replicas, both or neither.
int redis_set_repl(lua_State* lua) {
  if (lua_gettop(lua) != 1) {
    const bool valkey = engine_of(lua).version().is_valkey();
    return raise_usage_error(lua, ".set_repl()",
                             valkey ? " requires one argument." : " requires two arguments.");
  }
  const auto targets = lua_tointeger(lua, 1);
  if ((targets & ~lua_Integer{kToAll}) != 0) {
    return raise_error(
        lua, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
  }
  engine_of(lua).data().propagation().set_targets(static_cast<std::uint8_t>(targets));
  return 0;
}

// Allows every known command, because the only user has all permissions.
int redis_acl_check_cmd(lua_State* lua) {
  Command& command = engine_of(lua).call_buffer();
  if (!take_command(lua, command)) return raise_pushed_error(lua);
  if (find_command(command) == nullptr) {
    return raise_error(
        lua, "Invalid command passed to " + std::string(texts_of(lua).api) + ".acl_check_cmd()");
  }
  lua_pushboolean(lua, 1);
  return 1;
}

int redis_register_function(lua_State* lua) {
  return engine_of(lua).functions().register_function(lua);
}

int return_false(lua_State* lua) {
  lua_pushboolean(lua, 0);
  return 1;
}

int return_true(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

constexpr luaL_Reg kRedisFunctions[] = {{"call", redis_call},
                                        {"pcall", redis_pcall},
                                        {"sha1hex", redis_sha1hex},
                                        {"error_reply", redis_error_reply},
                                        {"status_reply", redis_status_reply},
                                        {"log", redis_log},
                                        {"setresp", redis_setresp},
                                        {"breakpoint", return_false},
                                        {"debug", no_op},
                                        {"set_repl", redis_set_repl},
                                        {"replicate_commands", return_true},
                                        {"acl_check_cmd", redis_acl_check_cmd}};

struct Constant {
  const char* name;
  int value;
};
constexpr Constant kLogLevels[] = {
    {"LOG_DEBUG", 0}, {"LOG_VERBOSE", 1}, {"LOG_NOTICE", 2}, {"LOG_WARNING", 3}};
constexpr Constant kTargets[] = {
    {"REPL_NONE", 0}, {"REPL_AOF", 1}, {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2}, {"REPL_ALL", 3}};

void set_constants(lua_State* lua, std::span<const Constant> constants) {
  for (const Constant& constant : constants) {
    lua_pushinteger(lua, constant.value);
    lua_setfield(lua, -2, constant.name);
  }
}

// Converts a version such as "7.0.15" to 0x0007000f.
int version_number(std::string_view text) {
  int number = 0;
  int part = 0;
  for (const char letter : text) {
    if (letter != '.') {
      part = part * 10 + (letter - '0');
      continue;
    }
    number = number << 8 | part;
    part = 0;
  }
  return number << 8 | part;
}

void set_version(lua_State* lua, const std::string& name, std::string_view version) {
  lua_pushinteger(lua, version_number(version));
  lua_setfield(lua, -2, (name + "_NUM").c_str());
  set_text(lua, name.c_str(), version);
}

// Sets the version constants, which Redis 6.2 does not have.
void set_versions(lua_State* lua, const VersionTraits& version) {
  if ((version.missing_commands & kSince70) != 0) return;
  set_version(lua, "REDIS_VERSION", version.redis_version);
  if (!version.is_valkey()) return;
  set_version(lua, "VALKEY_VERSION", version.valkey_version);
  set_text(lua, "SERVER_NAME", "valkey");
}

}  // namespace

void push_redis_library(lua_State* lua) {
  lua_newtable(lua);
  set_functions(lua, kRedisFunctions);
  set_constants(lua, kLogLevels);
  set_constants(lua, kTargets);
  set_versions(lua, engine_of(lua).version());
}

void push_loading_library(lua_State* lua) {
  constexpr luaL_Reg kFunctions[] = {{"register_function", redis_register_function},
                                     {"log", redis_log}};
  lua_newtable(lua);
  set_functions(lua, kFunctions);
  set_constants(lua, kLogLevels);
  set_versions(lua, engine_of(lua).version());
}

}  // namespace holdfast::sim::redis
