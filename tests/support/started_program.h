// Runs the built program as a child process and captures its output and exit code.
#pragma once

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iterator>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "tests/support/catalogue.h"
#include "tests/support/test_folder.h"

namespace holdfast::test {

namespace fs = std::filesystem;

inline std::string contents(const fs::path& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
}

inline bool has_text(const std::string& text, const std::string& words) {
  return text.find(words) != std::string::npos;
}

struct Outcome {
  int code = -1;  // 128 + the signal number if the process was killed.
  std::string out, err;
};

// A temporary folder with a working directory ("work") and a TMPDIR ("tmp") for the program.
class Sandbox {
 public:
  Sandbox() {
    fs::create_directories(work());
    fs::create_directories(tmp());
  }
  fs::path work() const { return folder_ / "work"; }
  fs::path tmp() const { return folder_ / "tmp"; }
  fs::path path(const std::string& name) const { return folder_ / name; }
  std::string write(const std::string& name, const std::string& text) const {
    std::ofstream(work() / name, std::ios::binary) << text;
    return name;
  }
  bool tmp_is_empty() const { return fs::is_empty(tmp()); }

 private:
  TestFolder folder_;
};

// A child process in its own process group, like a shell job. It is killed if the test exits.
class StartedProgram {
 public:
  // Starts `program` from the build folder. A non-empty `search_path` replaces PATH.
  StartedProgram(const Sandbox& sandbox, const std::vector<std::string>& arguments,
                 const std::string& search_path = {}, const std::string& program = "holdfast")
      : out_(sandbox.path("out")), err_(sandbox.path("err")) {
    std::vector<std::string> words{"holdfast"};
    words.insert(words.end(), arguments.begin(), arguments.end());
    std::vector<char*> argv;
    for (auto& word : words) argv.push_back(word.data());
    argv.push_back(nullptr);
    pid_ = fork();
    if (pid_ != 0) return;
    setpgid(0, 0);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    constexpr int kFlags = O_WRONLY | O_CREAT | O_TRUNC;
    if (dup2(open(out_.c_str(), kFlags, 0600), 1) < 0) _exit(126);
    if (dup2(open(err_.c_str(), kFlags, 0600), 2) < 0) _exit(126);
    if (chdir(sandbox.work().c_str()) != 0) _exit(126);
    setenv("TMPDIR", sandbox.tmp().c_str(), 1);
    if (!search_path.empty()) setenv("PATH", search_path.c_str(), 1);
    execv((HOLDFAST_BINARY_DIR "/" + program).c_str(), argv.data());
    _exit(127);
  }
  ~StartedProgram() {
    if (ended_) return;
    kill(pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
  }
  StartedProgram(const StartedProgram&) = delete;
  StartedProgram& operator=(const StartedProgram&) = delete;

  // Sends SIGINT to the process group, as Ctrl-C does.
  void interrupt() const { kill(-pid_, SIGINT); }

  Outcome wait() {
    int status = 0;
    while (waitpid(pid_, &status, 0) < 0 && errno == EINTR) {
    }
    ended_ = true;
    Outcome outcome;
    outcome.code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    outcome.out = contents(out_);
    outcome.err = contents(err_);
    return outcome;
  }

  // Polls until `state` returns true. Returns false if the program exits first.
  bool reaches(const std::function<bool()>& state) {
    while (!state()) {
      siginfo_t info{};
      waitid(P_PID, static_cast<id_t>(pid_), &info, WEXITED | WNOHANG | WNOWAIT);
      if (info.si_pid != 0) return false;
      std::this_thread::yield();
      usleep(2'000);
    }
    return true;
  }
  // Returns the program's child processes, excluding zombies.
  std::vector<pid_t> children() const {
    std::vector<pid_t> found;
    for (const auto& entry : fs::directory_iterator("/proc")) {
      const std::string name = entry.path().filename();
      pid_t pid = 0;
      const auto [stop, error] = std::from_chars(name.data(), name.data() + name.size(), pid);
      if (error != std::errc() || stop != name.data() + name.size()) continue;
      std::ifstream file(entry.path() / "stat");
      std::string stat;
      std::getline(file, stat);  // Stays empty if the process has just exited.
      const auto behind_name = stat.rfind(") ");
      if (behind_name == std::string::npos) continue;
      // The process name is followed by the state and the parent's PID: "S 123 ...".
      if (stat[behind_name + 2] == 'Z') continue;
      if (std::atoi(stat.c_str() + behind_name + 4) == pid_) found.push_back(pid);
    }
    return found;
  }

 private:
  std::string out_, err_;
  pid_t pid_ = -1;
  bool ended_ = false;
};

inline Outcome run_program(const Sandbox& sandbox, const std::vector<std::string>& arguments,
                           const std::string& search_path = {}) {
  return StartedProgram(sandbox, arguments, search_path).wait();
}

inline std::string catalogue(const std::string& name) {
  return find_in_catalogue(HOLDFAST_SOURCE_DIR "/scenarios/catalogue", name).value();
}

// Returns the text of a catalogue scenario with the first `from` replaced by `to`.
inline std::string changed(const std::string& name, const std::string& from,
                           const std::string& to) {
  std::string text = contents(catalogue(name));
  const auto at = text.find(from);
  if (at == std::string::npos) return "the catalogue's " + name + " does not hold " + from;
  return text.replace(at, from.size(), to);
}

}  // namespace holdfast::test
