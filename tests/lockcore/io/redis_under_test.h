// Runs a real redis-server for one test, on a free TCP port and a Unix socket, in a temporary
// directory. It depends only on the lock library, so sanitizer and TLS builds can use it.
#pragma once

#include <netinet/in.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <holdfast/env.h>

#include "tests/support/test_folder.h"

namespace holdfast::test {

// Returns a port that stays reserved until this process ends. Otherwise a test that runs at the
// same time could get it too, and both would use one server. The socket does not listen, so the
// port refuses connections until a server with SO_REUSEADDR, such as Redis, takes it.
inline std::uint16_t free_port() {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t length = sizeof address;
  bind(fd, reinterpret_cast<sockaddr*>(&address), sizeof address);
  getsockname(fd, reinterpret_cast<sockaddr*>(&address), &length);
  return ntohs(address.sin_port);
}

// Starts a redis-server that is killed when this process exits.
inline pid_t start_redis(std::vector<std::string>& arguments) {
  std::vector<char*> argv;
  for (auto& argument : arguments) argv.push_back(argument.data());
  argv.push_back(nullptr);
  const pid_t runner = getpid();
  const pid_t pid = fork();
  if (pid != 0) return pid;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != runner) _exit(1);
  execvp("redis-server", argv.data());
  // Debian's redis-tools installs the same binary under this name.
  execv("/usr/bin/redis-check-rdb", argv.data());
  _exit(127);
}

class RedisUnderTest {
 public:
  // `more` holds extra command-line arguments. `config` is the text of an optional config file.
  explicit RedisUnderTest(std::vector<std::string> more = {}, const std::string& config = {})
      : more_(std::move(more)), port_(free_port()) {
    std::ofstream(folder_ / "redis.conf") << config;
    start();
  }
  ~RedisUnderTest() { kill_hard(); }
  RedisUnderTest(const RedisUnderTest&) = delete;
  RedisUnderTest& operator=(const RedisUnderTest&) = delete;

  void start() {
    const std::string log = folder_ / "log";
    std::vector<std::string> arguments = {"redis-server", "--port",    std::to_string(port_),
                                          "--bind",       "127.0.0.1", "--unixsocket",
                                          socket_path(),  "--save",    "",
                                          "--appendonly", "no",        "--dir",
                                          folder_.path(), "--logfile", log};
    arguments.insert(arguments.begin() + 1, folder_ / "redis.conf");
    arguments.insert(arguments.end(), more_.begin(), more_.end());
    pid_ = start_redis(arguments);
  }
  void kill_hard() {
    if (pid_ <= 0) return;
    kill(pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
    pid_ = 0;
  }
  // Sends SIGSTOP and waits until the server has stopped.
  void freeze() {
    kill(pid_, SIGSTOP);
    waitpid(pid_, nullptr, WUNTRACED);
  }
  void thaw() { kill(pid_, SIGCONT); }

  std::uint16_t port() const { return port_; }
  std::string address() const { return "127.0.0.1:" + std::to_string(port_); }
  Endpoint by_port() const { return {"n1", "127.0.0.1", port_}; }
  Endpoint by_socket() const { return {"n1", {}, 0, socket_path()}; }
  std::filesystem::path folder() const { return folder_.path(); }

 private:
  std::string socket_path() const { return folder_ / "socket"; }

  const std::vector<std::string> more_;
  TestFolder folder_;
  std::uint16_t port_;
  pid_t pid_ = 0;
};

}  // namespace holdfast::test
