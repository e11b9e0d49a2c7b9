// Usage: holdfast_tcp_server COMMAND...
// Runs COMMAND while a simulated Redis listens on port 6379, and returns its exit code.
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/conformance/tcp/tcp_server.h"

int main(int argc, char** argv) {
  constexpr std::uint16_t kRedisPort = 6379;
  const holdfast::tcp::TcpServer server(kRedisPort);

  pid_t child = 0;
  int status = 0;
  if (argc < 2 || posix_spawnp(&child, argv[1], nullptr, nullptr, argv + 1, environ) != 0) return 2;
  waitpid(child, &status, 0);
  return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}
