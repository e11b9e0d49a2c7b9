#include "scenarios/src/worlds/live/client/client_process.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <utility>

#include "scenarios/src/model/file_text.h"
#include "sim/os/environment_failure.h"

namespace holdfast::live {

namespace {

// The descriptor number of the event pipe in the client process.
constexpr int kEventsDescriptor = 3;

struct Pipe {
  int read = -1;
  int write = -1;
};

Pipe make_pipe() {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) os::fail_with_errno("cannot make a pipe");
  return {ends[0], ends[1]};
}

void write_all(int descriptor, const std::string& text) {
  std::size_t written = 0;
  while (written < text.size()) {
    const auto count = write(descriptor, text.data() + written, text.size() - written);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) return;  // The client has exited. unexpected_exit() reports that.
    written += static_cast<std::size_t>(count);
  }
}

}  // namespace

ClientProcess::ClientProcess(const ClientConfig& config, const std::filesystem::path& log)
    : log_(log),
      name_(config.client),
      actor_(config.actor),
      incarnation_(config.incarnation),
      unfinished_(config.callers.size() + 1) {
  const Pipe to_client = make_pipe();
  const Pipe from_client = make_pipe();

  os::SpawnOptions plan;
  plan.program = "/proc/self/exe";
  plan.arguments = {"holdfast", "live-client", std::to_string(kEventsDescriptor)};
  plan.output = log;
  plan.group = os::ProcessGroup::signalled;  // Includes the client's driver.
  plan.descriptors = {{to_client.read, STDIN_FILENO}, {from_client.write, kEventsDescriptor}};

  stdin_ = to_client.write;
  events_ = from_client.read;
  try {
    child_ = std::make_unique<os::ChildProcess>(plan);
  } catch (...) {
    close(to_client.read);
    close(from_client.write);
    close(stdin_);
    close(events_);
    throw;
  }

  // Close the child's ends, so that its exit shows as the end of the event pipe.
  close(to_client.read);
  close(from_client.write);
  fcntl(events_, F_SETFL, O_NONBLOCK);
  write_all(stdin_, to_json_line(config));
}

ClientProcess::~ClientProcess() {
  child_.reset();
  close(stdin_);
  if (events_ >= 0) close(events_);
}

std::vector<ClientLine> ClientProcess::lines() {
  // Drain the pipe, and close it once the client has closed its end.
  std::array<char, 16384> buffer{};
  while (events_ >= 0) {
    // NOLINTNEXTLINE(clang-analyzer-unix.BlockInCriticalSection): the pipe does not block.
    const auto count = read(events_, buffer.data(), buffer.size());
    if (count > 0) {
      unread_.append(buffer.data(), static_cast<std::size_t>(count));
      continue;
    }
    if (count < 0 && errno == EINTR) continue;
    if (count == 0) {
      close(events_);
      events_ = -1;
    }
    break;
  }

  // Parse the complete lines. An incomplete one stays in unread_ for the next call.
  std::vector<ClientLine> lines;
  std::size_t begin = 0;
  for (auto end = unread_.find('\n'); end != std::string::npos; end = unread_.find('\n', begin)) {
    const auto line = parse_client_line(std::string_view(unread_).substr(begin, end - begin));
    if (!line) throw os::EnvironmentFailure("client " + name_ + " wrote a malformed event line");

    if (line->kind == history::Kind::client_done) {
      if (--unfinished_ == 0) done_at_ = os::host_now();
      holds_locks_ = holds_locks_ || line->event().renewed_locks() > 0;
    }
    if (line->kind == history::Kind::process_crashed) expect_kill();  // Its library has crashed.
    lines.push_back(*line);
    begin = end + 1;
  }

  unread_.erase(0, begin);
  return lines;
}

std::optional<std::string> ClientProcess::unexpected_exit() {
  if (kill_expected_ || events_ >= 0 || child_->running()) return std::nullopt;
  if (done() && child_->exit_code() == 0) return std::nullopt;
  const std::string output = model::read_text_file(log_).value_or("");
  return "client " + name_ + " exited unexpectedly: " + child_->exit_description() +
         (output.empty() ? "" : "\n" + output);
}

void ClientProcess::start_at(Instant start) {
  write_all(stdin_, std::to_string(start.time_since_epoch().count()) + "\n");
}

void ClientProcess::cancel(history::ActorId client, std::size_t fault) {
  if (!child_->running()) return;
  write_all(stdin_, std::to_string(client) + " " + std::to_string(fault) + "\n");
}

void ClientProcess::acknowledge() { write_all(stdin_, "\n"); }

}  // namespace holdfast::live
