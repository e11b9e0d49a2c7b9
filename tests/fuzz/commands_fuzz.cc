// A libFuzzer target that checks that no command sequence crashes the simulated server. It uses
// three connections and advances time between requests.
#include <algorithm>
#include <cstdlib>
#include <string>
#include <string_view>

#include "sim/core/kernel.h"
#include "sim/redis/server.h"
#include "sim/redis/server_observer.h"
#include "sim/redis/text/reply_writer.h"
#include "sim/redis/text/request_parser.h"

namespace holdfast::sim {
namespace {

class Clients final : public ServerHost, public ServerObserver {
 public:
  void send_reply(SessionId, Reply reply) override { write(reply); }
  void send_push(SessionId, Reply message) override { write(message); }
  void close_session(SessionId) override {}

 private:
  void write(const Reply& reply) {
    bytes_.clear();
    sim::redis::write_reply(bytes_, reply);
  }
  std::string bytes_;
};

// Runs NUL-separated requests. The first byte of each selects its connection and the delay after
// it.
void run_commands(std::string_view bytes) {
  Kernel kernel;
  Clients clients;
  RedisServer server(kernel, clients, clients);
  kernel.reset(1);
  ServerOptions options;
  options.name = "n1";
  options.node = 1;
  server.reset(options, Clock(std::chrono::hours(24 * 365 * 50), 0));
  SessionId sessions[3] = {};
  for (SessionId& session : sessions) session = server.open_session(1);
  sim::redis::RequestParser parser;
  while (bytes.size() > 1) {
    const auto selector = static_cast<unsigned char>(bytes[0]);
    const std::size_t end = std::min(bytes.find('\0', 1), bytes.size());
    parser.append(bytes.substr(1, end - 1));
    parser.append("\n");
    bytes.remove_prefix(std::min(end + 1, bytes.size()));
    Command command;
    while (parser.next(command) == sim::redis::RequestParser::Result::command) {
      server.receive(sessions[selector % 3U], std::move(command));
    }
    if (!parser.error().empty() || !server.running()) return;
    kernel.advance(kernel.now() + std::chrono::milliseconds(selector / 3U * 7));
  }
}

}  // namespace
}  // namespace holdfast::sim

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  holdfast::sim::run_commands({reinterpret_cast<const char*>(data), size});
  return 0;
}
