#include "sim/redis/scripting/scripting.h"

#include <algorithm>
#include <lua.hpp>

#include "sim/redis/scripting/functions.h"
#include "sim/redis/scripting/lua_conversion.h"
#include "sim/redis/scripting/lua_library.h"
#include "sim/redis/scripting/lua_memory.h"
#include "sim/redis/scripting/scripting_flags.h"
#include "sim/redis/scripting/sha1.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

// In percent of what a state keeps: the next collection begins at so much. Scripts leave little,
// and going through the libraries' tables costs more than what they leave.
constexpr int kGarbagePause = 400;

// A state that has more than this after a script is thrown away: small blocks never go back to the
// system, and what a script has left when its memory was exhausted would be there for long.
constexpr std::size_t kMostKept = std::size_t{64} << 20;

constexpr std::size_t kBytesOfAStep = 1 << 20;

void count_hook(lua_State* lua, lua_Debug*) { engine_of(lua).on_hook(lua); }

// Without one of these words in it a script is over when each of its instructions has run once, and
// none of them takes long.
bool repeats(std::string_view body) {
  constexpr std::string_view kWords[] = {"while", "for",  "repeat", "function", "load",
                                         "match", "find", "gsub",   "sort"};
  return std::any_of(std::begin(kWords), std::end(kWords), [body](std::string_view word) {
    return body.find(word) != std::string_view::npos;
  });
}

}  // namespace

ScriptEngine::ScriptEngine(Instance& server)
    : server_(server), functions_(std::make_unique<FunctionLibraries>()) {}

ScriptEngine::~ScriptEngine() { close_state(); }

void ScriptEngine::close_state() {
  for (const auto& script : scripts_) script->function = 0;
  functions_->forget();
  if (lua_ != nullptr) lua_close(lua_);
  lua_ = nullptr;
}

void ScriptEngine::renew_state() {
  const std::vector<std::string> codes = libraries();
  close_state();
  open_state();
  std::string name;
  for (const std::string& code : codes) load_library(code, true, name);
}

// A script is over, and what it has returned is read.
void ScriptEngine::leave() {
  lua_settop(lua_, kBottom);
  if (memory_->used() > kMostKept) renew_state();
}

const ScriptErrorTexts& ScriptEngine::texts() const { return *server_.version().script_texts; }

void ScriptEngine::open_state() {
  memory_ = std::make_unique<LuaMemory>(*this);
  lua_ = lua_newstate(&LuaMemory::allocate, memory_.get());
  open_script_library(lua_);
  lua_gc(lua_, LUA_GCSETPAUSE, kGarbagePause);
}

void ScriptEngine::reset() {
  if (version_ != &server_.version()) {
    close_state();
    scripts_.clear();
  }
  version_ = &server_.version();
  forget_scripts();
  forget_libraries();
  numbers_ = 0;
  random_state_ = 0x1234abcd330e;  // where rand.c begins (FID-L9)
}

std::int64_t ScriptEngine::cached() const {
  return std::count_if(scripts_.begin(), scripts_.end(),
                       [this](const auto& script) { return script->visible_in == generation_; });
}

void ScriptEngine::forget_scripts() { ++generation_; }

void ScriptEngine::flush() {
  forget_scripts();
  scripts_.clear();
  if (lua_ != nullptr) renew_state();
}

std::string ScriptEngine::load_library(std::string_view code, bool replace, std::string& name) {
  if (lua_ == nullptr) open_state();
  Script library;
  library.may_last = true;
  begin(library, false);
  forget_arguments();
  std::string error = functions_->load(lua_, code, replace, name);
  running_ = nullptr;
  return error;
}

bool ScriptEngine::erase_library(std::string_view name) { return functions_->erase(lua_, name); }
void ScriptEngine::forget_libraries() { functions_->clear(lua_); }

std::vector<std::string> ScriptEngine::libraries() const {
  std::vector<std::string> codes;
  for (const auto& [name, library] : functions_->all()) codes.push_back(library.code);
  return codes;
}

void ScriptEngine::add_libraries(const std::vector<std::string>& codes) {
  for (const std::string& code : codes) {
    std::string name;
    load_library(code, true, name);
  }
}

void ScriptEngine::count_instructions(lua_State* lua, int count) {
  instructions_ += count;
  if (instructions_ >= kScriptStep && ending_ == Ending::none) {
    const auto steps = static_cast<std::uint64_t>(instructions_ / kScriptStep);
    instructions_ %= kScriptStep;
    server_.advance_script_time(steps_ += steps, steps);
  }
  constexpr std::uint64_t kLongestLoad = 500;  // a real server gives a library as many ms
  if (functions_->loading() && steps_ > kLongestLoad) ending_ = Ending::killed;
  if (ending_ == Ending::none) return;
  for (lua_State* const state : {lua, lua_}) {  // a pcall around it does not go on either
    lua_sethook(state, count_hook, LUA_MASKCOUNT, 1);
  }
  raise_error(lua, functions_->loading() ? "FUNCTION LOAD timeout"
                                         : "Script killed by user with SCRIPT KILL...");
}

void ScriptEngine::count_work(lua_State* lua, std::int64_t instructions) {
  for (; instructions > 0; instructions -= kScriptStep) {
    count_instructions(lua, static_cast<int>(std::min<std::int64_t>(instructions, kScriptStep)));
  }
}

void LuaMemory::note_large(std::size_t size) { engine_.count_bytes(size); }

// Lua allows this at any time, within its allocator too.
void ScriptEngine::count_bytes(std::size_t bytes) {
  if (running_ == nullptr || !running_->may_last || !server_.options().in_real_time) return;
  bytes_ += bytes;
  if (bytes_ < kBytesOfAStep) return;
  lua_sethook(lua_, count_hook, LUA_MASKCOUNT, 1);
}

void ScriptEngine::on_hook(lua_State* lua) {
  const std::size_t steps = bytes_ / kBytesOfAStep;
  bytes_ %= kBytesOfAStep;
  if (steps > 0) lua_sethook(lua_, count_hook, LUA_MASKCOUNT, kScriptStep);
  count_work(lua, static_cast<std::int64_t>(std::max<std::size_t>(steps, 1)) * kScriptStep);
}

bool ScriptEngine::may_last(const Command& command) {
  const std::string_view word = command[1];
  if (same_word(command[0].substr(0, 5), "fcall")) return functions_->find(word) != nullptr;
  const bool by_sha = same_word(command[0].substr(0, 7), "evalsha");
  if (const Script* script = by_sha ? find_known(word) : find_body(word)) return script->may_last;
  return !by_sha && repeats(word);
}

Script* ScriptEngine::find_body(std::string_view body) {
  for (const auto& script : scripts_) {
    if (script->body == body) return script.get();
  }
  return nullptr;
}

Script* ScriptEngine::find_known(std::string_view sha) {
  for (const auto& script : scripts_) {  // a handful
    if (sha == script->sha || same_word(sha, script->sha)) return script.get();
  }
  return nullptr;
}

Script* ScriptEngine::find(std::string_view sha) {
  Script* script = find_known(sha);
  return script != nullptr && script->visible_in == generation_ ? script : nullptr;
}

void ScriptEngine::evict_if_needed() {
  const std::size_t most = server_.version().eval_cache_limit;
  const auto counts = [this](const auto& script) {
    return script->by_eval_alone && script->visible_in == generation_;
  };
  const auto count = std::count_if(scripts_.begin(), scripts_.end(), counts);
  if (most == 0 || static_cast<std::size_t>(count) < most) return;
  const auto oldest =
      std::min_element(scripts_.begin(), scripts_.end(), [&](const auto& left, const auto& right) {
        return counts(left) != counts(right) ? counts(left) : left->used < right->used;
      });
  luaL_unref(lua_, LUA_REGISTRYINDEX, (*oldest)->function);
  scripts_.erase(oldest);
}

// False, with the reason at the stack's top, when it is no Lua.
bool ScriptEngine::compile(Script& script) {
  const std::string_view code = std::string_view(script.body).substr(read_head(script.body).length);
  if (luaL_loadbuffer(lua_, code.data(), code.size(), "@user_script") != 0) return false;
  script.function = luaL_ref(lua_, LUA_REGISTRYINDEX);
  return true;
}

Script* ScriptEngine::load(std::string_view body, LoadedBy by, std::string& error) {
  Script* script = find_body(body);
  if (script == nullptr) {
    if (lua_ == nullptr) open_state();
    const ScriptHead head = read_head(body);
    if (!head.error.empty()) {
      error = head.error;
      return nullptr;
    }
    auto made = std::make_unique<Script>(
        Script{sha1_hex(body), std::string(body), 0, head.flags, repeats(body)});
    if (!compile(*made)) {
      error = "ERR Error compiling script (new function): ";
      error += lua_tostring(lua_, -1);
      lua_settop(lua_, kBottom);
      return nullptr;
    }
    scripts_.push_back(std::move(made));
    script = scripts_.back().get();
  }
  const bool by_eval = by == LoadedBy::eval;
  if (script->visible_in != generation_) {
    if (by_eval) evict_if_needed();
    script->by_eval_alone = by_eval;
    script->visible_in = generation_;
    script->used = ++uses_;
  }
  script->by_eval_alone = script->by_eval_alone && by_eval;
  return script;
}

void ScriptEngine::push_list(const Command& command, std::size_t first, std::size_t end) {
  lua_createtable(lua_, static_cast<int>(end - first), 0);
  for (std::size_t i = first; i < end; ++i) {
    const std::string_view argument = command[i];
    lua_pushlstring(lua_, argument.data(), argument.size());
    lua_rawseti(lua_, -2, static_cast<int>(i - first + 1));
  }
}

// Functions know no KEYS and ARGV, least of all those of the last script, perhaps of another run.
void ScriptEngine::forget_arguments() {
  for (const int name : {kKeysName, kArgvName}) {
    lua_pushvalue(lua_, name);
    lua_pushnil(lua_);
    lua_rawset(lua_, kGlobals);
  }
}

// Returns Lua's status; what the script returns is at the stack's top.
int ScriptEngine::call(const Script& script, const Command& command, std::size_t keys) {
  if (script.is_function) {
    forget_arguments();
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, script.function);
    push_list(command, 3, 3 + keys);
    push_list(command, 3 + keys, command.size());
    return call_bounded(lua_, 2, 1);
  }
  lua_pushvalue(lua_, kKeysName);
  push_list(command, 3, 3 + keys);
  lua_rawset(lua_, kGlobals);
  lua_pushvalue(lua_, kArgvName);
  push_list(command, 3 + keys, command.size());
  lua_rawset(lua_, kGlobals);
  lua_rawgeti(lua_, LUA_REGISTRYINDEX, script.function);
  return call_bounded(lua_, 0, 1);
}

void ScriptEngine::run(Script& script, const Command& command, std::size_t keys, bool read_only,
                       Reply& reply) {
  script.used = ++uses_;
  if (const std::string_view error = refusal(script.flags, read_only); !error.empty()) {
    reply = Reply::error(error);
    return;
  }
  begin(script, read_only);
  running_command_ = &command;
  if (script.function == 0) compile(script);
  const int status = call(script, command, keys);
  running_ = nullptr;
  if (ending_ == Ending::abandoned) {
    lua_settop(lua_, kBottom);
    throw ScriptAbandoned();
  }
  if (status == 0) {
    make_reply(lua_, reply);
  } else {
    inject_error(script, reply);
  }
  server_.propagation().set_targets(kToAll);
  leave();
}

void ScriptEngine::begin(const Script& script, bool read_only) {
  Memory& memory = server_.memory();
  const bool may_grow = (script.flags & (kNoWrites | kAllowsOom)) != 0;
  running_ = &script;
  flags_ = script.flags;
  read_only_ = read_only || (script.flags & kNoWrites) != 0;
  refuses_growth_ = !may_grow && memory.is_full();
  resp3_ = false;
  has_written_ = false;
  instructions_ = 0;
  steps_ = 0;
  bytes_ = 0;
  ending_ = Ending::none;
  lua_sethook(lua_, count_hook, script.may_last ? LUA_MASKCOUNT : 0, kScriptStep);
}

void ScriptEngine::inject_error(const Script& script, Reply& reply) {
  std::string text = "ERR unknown error";
  if (lua_istable(lua_, -1)) {
    lua_getfield(lua_, -1, "err");
    if (const char* message = lua_tostring(lua_, -1)) text = message;
    lua_getfield(lua_, -2, kCountedMark);
    if (lua_toboolean(lua_, -1) != 0) server_.statistics().counted_already();
    lua_pop(lua_, 1);
    lua_getfield(lua_, -2, "source");
    lua_getfield(lua_, -3, "line");
    const char* source = lua_tostring(lua_, -2);
    const char* line = lua_tostring(lua_, -1);
    if (source != nullptr && line != nullptr) {
      text.append(" script: ").append(script.sha).append(", on ").append(source);
      text.append(":").append(line).append(".");
    }
  } else if (const char* message = lua_tostring(lua_, -1)) {
    text = texts().prefix_location ? "ERR Error running script (call to f_" + script.sha + "): "
                                   : "ERR Error running script " + script.sha + ", ";
    text += message;
  }
  reply = Reply::error(text);
}

}  // namespace holdfast::sim::redis
