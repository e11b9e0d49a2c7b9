#include "sim/redis/clients/monitors.h"

#include <chrono>

#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

void add_escaped(std::string& line, char ch) {
  constexpr std::string_view kNamed = "\n\r\t\a\b\\\"";
  constexpr std::string_view kNames = "nrtab\\\"";
  constexpr std::string_view kDigits = "0123456789abcdef";
  const auto byte = static_cast<unsigned char>(ch);
  if (const std::size_t at = kNamed.find(ch); at != std::string_view::npos) {
    line.append("\\").push_back(kNames[at]);
  } else if (ch >= ' ' && ch <= '~') {
    line.push_back(ch);
  } else {
    line.append("\\x").push_back(kDigits[byte / 16]);
    line.push_back(kDigits[byte % 16]);
  }
}

// Returns true if the argument is a credential, which MONITOR redacts.
bool is_secret(const Command& command, std::size_t index) {
  if (index > 0 && equals_lowercase(command[0], "auth")) return true;
  if (!equals_lowercase(command[0], "hello")) return false;
  return (index > 1 && equals_lowercase(command[index - 1], "auth")) ||
         (index > 2 && equals_lowercase(command[index - 2], "auth"));
}

std::string seconds_with_micros(Duration time) {
  using std::chrono::microseconds;
  const std::string micros = std::to_string(time % std::chrono::seconds(1) / microseconds(1));
  return std::to_string(time / std::chrono::seconds(1)) + "." +
         std::string(6 - micros.size(), '0') + micros;
}

}  // namespace

void Monitors::begins(const Execution& run) {
  if ((run.spec.flags & kScript) != 0) notify(run);
}

void Monitors::ran(const Execution& run) {
  if ((run.spec.flags & (kAdmin | kSkipsMonitor)) == 0) notify(run);
}

void Monitors::notify(const Execution& run) {
  if (run.in_script) return notify(run.data.selected(), "lua", run.command);
  notify(sessions_[run.session].database, run.process.host().client_address(run.session),
         run.command);
}

void Monitors::notify(int database, std::string_view source, const Command& command) {
  std::string line = seconds_with_micros(data_.wall_now());
  line.append(" [").append(std::to_string(database)).append(" ").append(source).append("]");
  for (std::size_t i = 0; i < command.size(); ++i) {
    line.append(" \"");
    if (is_secret(command, i)) {
      line.append("(redacted)");
    } else {
      for (const char ch : command[i]) add_escaped(line, ch);
    }
    line.push_back('"');
  }
  for (const SessionId session : monitors_) replies_.push(session, Reply::status(line));
}

}  // namespace holdfast::sim::redis
