// A real redis-sentinel for one test, as RedisUnderTest is a server.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include "tests/lockcore/io/live_server.h"

namespace holdfast::test {

inline Reply ask_at(std::uint16_t port, Command command) {
  EventLoop loop;
  Reply reply;
  const Endpoint endpoint = {"there", "127.0.0.1", port};
  loop.run(say(loop, endpoint, std::move(command), reply));
  return reply;
}

// A real redis-sentinel that looks after `master`.
class SentinelUnderTest {
 public:
  SentinelUnderTest(std::uint16_t master, int quorum, const std::string& more = {})
      : port_(free_port()) {
    std::string pattern =
        (std::filesystem::temp_directory_path() / "holdfast-test-XXXXXX").string();
    if (mkdtemp(pattern.data()) == nullptr) throw std::runtime_error("no temporary folder");
    folder_ = pattern;
    const std::string file = (folder_ / "sentinel.conf").string();
    std::ofstream(file) << "port " << port_ << "\nbind 127.0.0.1\ndir " << folder_.string()
                        << "\nlogfile " << (folder_ / "log").string()
                        << "\nsentinel monitor mymaster 127.0.0.1 " << master << " " << quorum
                        << "\nsentinel down-after-milliseconds mymaster 500\n"
                        << more;
    std::vector<std::string> arguments = {"redis-server", file, "--sentinel"};
    pid_ = start_redis(arguments);
  }
  ~SentinelUnderTest() {
    kill_hard();
    std::filesystem::remove_all(folder_);
  }
  SentinelUnderTest(const SentinelUnderTest&) = delete;
  SentinelUnderTest& operator=(const SentinelUnderTest&) = delete;
  void kill_hard() {
    if (pid_ <= 0) return;
    kill(pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
    pid_ = 0;
  }
  std::uint16_t port() const { return port_; }
  std::string address() const { return "127.0.0.1:" + std::to_string(port_); }
  // What it says of the master under that name.
  std::string told(const std::string& field) const {
    const Reply fields = ask_at(port_, {"SENTINEL", "MASTER", "mymaster"});
    for (std::size_t at = 0; at + 1 < fields.elements.size(); at += 2) {
      if (fields.elements[at].text == field) return fields.elements[at + 1].text;
    }
    return {};
  }

 private:
  std::filesystem::path folder_;
  std::uint16_t port_;
  pid_t pid_ = 0;
};

}  // namespace holdfast::test
