// A libFuzzer target that checks that no Lua script crashes the simulated server or changes the
// environment of the next script.
//
// A system's Lua library is not instrumented, so AddressSanitizer sees only its calls into the C
// library. To check the interpreter too, build Lua with -fsanitize=address,fuzzer-no-link and
// -DLUA_USE_APICHECK, and name it in LUA51_CXX (see sim/package/FindHoldfastSimDependencies.cmake).
#include <string_view>
#include <utility>
#include <vector>

#include <holdfast/detail/assert.h>

#include "sim/core/kernel.h"
#include "sim/redis/server.h"
#include "sim/redis/server_observer.h"

namespace holdfast::sim {
namespace {

class ScriptClient final : public ServerHost, public ServerObserver {
 public:
  void send_reply(SessionId, Reply reply) override { replies.push_back(std::move(reply)); }
  void send_push(SessionId, Reply) override {}
  void close_session(SessionId) override {}

  std::vector<Reply> replies;
};

// Runs `code` with EVAL or, if it is a library, loads it and calls its function `f`.
void run_script(std::string_view code) {
  Kernel kernel;
  ScriptClient client;
  RedisServer server(kernel, client, client);
  kernel.reset(1);
  const bool is_library = code.starts_with("#!lua name=");
  ServerOptions options;
  options.name = "n1";
  options.node = 1;
  options.in_real_time = true;  // Stops a loop that copies long strings in time.
  // Redis 6.2 has its own error handling, and no libraries.
  if (!is_library && code.size() % 4 == 0) options.version = RedisVersion::redis_6_2;
  server.reset(options, Clock(std::chrono::hours(24 * 365 * 50), 0));

  const SessionId session = server.open_session(1);
  if (is_library) server.receive(session, Command{"FUNCTION", "LOAD", code});
  client.replies.clear();
  server.receive(session, Command{is_library ? "FCALL" : "EVAL", is_library ? "f" : code, "1",
                                  "key", "token", "10000"});
  kernel.run(kernel.now() + std::chrono::milliseconds(5), 1000);
  if (client.replies.empty()) return;  // The server's destructor aborts the script.

  constexpr std::string_view kProbe =
      "return ('a'):upper() .. math.abs(-1) .. type(redis.call) .. tostring(rawget(_G, 'x'))";
  server.receive(session, Command{"EVAL", kProbe, "0"});
  HOLDFAST_CHECK(client.replies.back().text == "A1functionnil");
}

}  // namespace
}  // namespace holdfast::sim

// Overwrites freed blocks, so that uninstrumented code crashes if it uses one. The check for use
// after return is off because it keeps memory for every script stack that ever existed.
// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" const char* __asan_default_options() {
  return "max_free_fill_size=4096:detect_stack_use_after_return=0";
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  holdfast::sim::run_script({reinterpret_cast<const char*>(data), size});
  return 0;
}
