#include "sim/runtime/program_supervisor.h"

#include <sys/wait.h>

#include <cctype>
#include <cstdlib>
#include <set>
#include <stdexcept>
#include <utility>

#include "sim/os/child_process.h"
#include "sim/runtime/environment.h"

namespace holdfast::runtime {
namespace {

// A boot has only short sleeps, such as those that Machine adds to busy threads. A program that
// sleeps for longer, or boots for longer in all, has begun its work.
constexpr Nanos kLongestSleepInBoot = 100 * kMillisecond, kLongestBoot = 30 * kSecond;
constexpr Nanos kLongestServiceBoot = 300 * kSecond;  // It only ends a wait that cannot end.

// The connections of HTTP requests count down from here, far below those that Holdfast numbers.
constexpr int kFirstRequest = -1'000'000'000;

// Returns what the program has printed since Holdfast last took its output.
std::string pending_output() {
  std::string text(static_cast<std::size_t>(lseek(STDOUT_FILENO, 0, SEEK_END)), '\0');
  checked(pread(STDOUT_FILENO, text.data(), text.size(), 0), "pread");
  return text;
}

void discard_output() { checked(ftruncate(STDOUT_FILENO, 0), "ftruncate"); }

// Replaces `variable` wherever it is not the start of a longer name.
void expand(std::string_view variable, const std::string& value, std::string& text) {
  for (std::size_t at = 0; (at = text.find(variable, at)) != text.npos; ++at) {
    const auto next = static_cast<unsigned char>(text[at + variable.size()]);
    if (std::isalnum(next) == 0 && next != '_') text.replace(at, variable.size(), value);
  }
}

class ProgramSupervisor final : public Supervisor {
 public:
  explicit ProgramSupervisor(char* const* command) {
    for (; *command != nullptr; ++command) words_.emplace_back(*command);
  }

 private:
  std::string with_folders(std::string text) const {
    if (program_.at("is_service")) expand("$DATA", workspace_.data(), text);
    expand("$TMPDIR", workspace_.temporary(), text);
    return text;
  }

  std::string handshake(Json hello) override {
    program_ = hello.at("program");
    hosts_ = hello.at("hosts");
    for (std::string& word : words_) command_.push_back((word = with_folders(word)).data());
    command_.push_back(nullptr);
    for (const auto& [name, value] : program_.at("env").items()) {
      setenv(name.c_str(), with_folders(value).c_str(), 1);  // NOLINT(concurrency-mt-unsafe)
    }

    if (program_.contains("data")) {
      std::filesystem::copy(program_["data"].get<std::string>(), workspace_.data(),
                            std::filesystem::copy_options::recursive);
    }
    if (program_.contains("user")) workspace_.change_user(program_["user"]);
    if (program_.contains("setup")) run_setup();
    if (program_.at("is_copy")) take_snapshot();
    workspace_.save();
    return line_of({{"type", "hello"}});
  }

  // Runs outside the simulation, where it is faster and may fill pipes.
  void run_setup() {
    const auto words = program_["setup"].get<std::vector<std::string>>();
    // With the lifeline, it can end cleanly even if this process is killed.
    const std::vector<std::pair<int, int>> descriptors{{STDOUT_FILENO, STDOUT_FILENO},
                                                       {STDOUT_FILENO, STDERR_FILENO},
                                                       {workspace_.lifeline(), STDERR_FILENO + 1}};
    os::ChildProcess setup({words.front(), words, {}, {}, descriptors});
    while (!setup.wait_for_exit(std::chrono::seconds(1))) {
    }
    if (setup.exit_code() != 0) throw std::runtime_error("its data could not be set up");
    discard_output();
  }

  void launch(std::uint64_t seed, int sockets) {
    machine_.emplace(command_.data(), program_.at("name"), seed);
    machine_->open_network(sockets);
    add_hosts();
  }

  void add_hosts() {
    Network& network = machine_->network();
    network.remedy = R"(declare it in "services", or name a declared host in the program's "env")";
    for (const Json& host : hosts_) network.add_host(host);
  }

  // Lets time pass for the machine until `is_done` or its exit. Returns its traffic, after which it
  // also stops.
  std::vector<Traffic> run_until(Nanos wall, const auto& is_done) {
    const Nanos began = machine_->clocks().monotonic;
    printed_at_.clear();
    for (Nanos now = began;; now = machine_->next_timer()) {
      boot_time_ = now - began;
      std::vector<Traffic> traffic = run({now, wall + boot_time_});
      const Nanos sleep = machine_->next_timer() - now;
      printed_at_.try_emplace(static_cast<std::size_t>(lseek(STDOUT_FILENO, 0, SEEK_END)),
                              boot_time_);
      if (!traffic.empty() || machine_->exit_status() || is_done(sleep)) return traffic;
    }
  }

  // A snapshot is a remembered boot. It ends before the first socket that the program will use,
  // which only an earlier boot can reveal.
  void take_snapshot() {
    const Nanos wall = program_.at("wall").get<Nanos>() * kMicrosecond;
    const auto is_booted = [this](Nanos sleep) {
      return machine_->network().first_used() != 0 || machine_->waits_for_network() ||
             sleep > kLongestSleepInBoot || boot_time_ > kLongestBoot;
    };
    launch(boot_, Machine::kAllSockets);
    run_until(wall, is_booted);

    if (const int first_used = machine_->network().first_used()) {
      machine_.reset();
      discard_output();
      workspace_.clear_temporary();
      launch(boot_, first_used - 1);
      run_until(wall, is_booted);
    }

    if (!machine_->network().has_sockets()) snapshot_ = machine_->freeze();
    machine_.reset();
    snapshot_age_ = boot_time_;
    boot_output_ = pending_output();
    discard_output();
    if (!snapshot_) workspace_.clear_temporary();
  }

  void start(Json& message, std::uint64_t seed) override {
    // A restart finds the files of the process before it, and must not repeat its random values.
    const bool is_restart = message.at("is_restart");
    if (!is_restart) workspace_.restore();
    Nanos delay = 0;
    next_output_ = printed_at_.end();
    if (snapshot_ && !is_restart) {
      machine_.emplace(*snapshot_, seed);
      machine_->open_network();
      add_hosts();
      delay = snapshot_age_;
      next_output_ = printed_at_.begin();
    } else {
      launch(seed, Machine::kAllSockets);
    }
    if (program_.at("is_service")) {
      boot_service(clocks_of(message).wall);
      next_output_ = printed_at_.end();
    }

    wake_at_ = machine_->clocks().monotonic;
    origin_ = wake_at_ - delay - message.at("now").get<Nanos>() * kMicrosecond;
    is_awake_ = has_exited_ = false;

    intervals_.seed(seed);
    last_request_ = kFirstRequest;
    unanswered_.clear();
    requests_until_ = origin_ + message.at("requests_until").get<Nanos>() * kMicrosecond;
    next_request_ = program_.contains("requests") ? request_after(wake_at_) : kNever;
  }

  void boot_service(Nanos wall) {
    const std::string ready = program_.value("ready", "");
    const auto is_ready = [&](Nanos sleep) {
      const bool has_line = ready.empty() || pending_output().find(ready) != std::string::npos;
      if (machine_->network().listens() && has_line) return true;
      if (sleep < kLongestServiceBoot - boot_time_) return false;
      throw std::runtime_error(has_line ? "it never listens on a TCP port"
                                        : "it never prints \"" + ready + R"("; correct "ready")");
    };
    for (const Traffic& traffic : run_until(wall, is_ready)) forward(traffic);
  }

  // Returns the time of the next request. Random intervals let the requests of two copies overlap.
  Nanos request_after(Nanos now) {
    const auto longest = 2 * program_["requests"].at("every").get<Word>() * kMicrosecond;
    const Nanos next = now + kMicrosecond + static_cast<Nanos>(intervals_() % longest);
    return next < requests_until_ ? next : kNever;
  }

  void send_request(Nanos now) {
    const Json& request = program_["requests"];
    Network& network = machine_->network();
    if (network.offer(--last_request_, request.at("port"))) {
      network.deliver(last_request_, request.at("bytes"));
      unanswered_.insert(last_request_);
    }
    next_request_ = request_after(now);
  }

  // Returns when a copy of the snapshot has to print the next part of its boot's output.
  Nanos next_output_time() const {
    return next_output_ == printed_at_.end() ? kNever
                                             : wake_at_ - snapshot_age_ + next_output_->second;
  }

  void advance(ClockPage clocks) override {
    for (; next_output_time() <= clocks.monotonic; ++next_output_) {
      const std::size_t from =
          next_output_ == printed_at_.begin() ? 0 : std::prev(next_output_)->first;
      checked(write(STDOUT_FILENO, &boot_output_[from], next_output_->first - from), "write");
    }
    is_awake_ = clocks.monotonic >= wake_at_;
    if (!is_awake_) return;
    if (next_request_ <= clocks.monotonic) send_request(clocks.monotonic);

    for (const Traffic& traffic : run(clocks)) {
      if (traffic.connection > kFirstRequest) {
        forward(traffic);
      } else if (unanswered_.erase(traffic.connection) > 0) {
        // A response starts with "HTTP/1.1 200". A connection that is closed without one gives 0.
        const char* const code = traffic.text.c_str() + traffic.text.find(' ') + 1;
        output_ += line_of({{"type", "response"}, {"status", std::strtol(code, nullptr, 10)}});
      }
    }

    const auto status = machine_->exit_status();
    if (!status || std::exchange(has_exited_, true)) return;
    output_ += line_of({{"type", "exit"}, {"status", *status}, {"message", exit_text(*status)}});
  }

  Nanos next_timer() const override {
    return is_awake_ ? std::min(machine_->next_timer(), next_request_)
                     : std::min(wake_at_, next_output_time());
  }

  const Workspace workspace_;
  std::vector<std::string> words_;
  std::vector<char*> command_;  // Points into words_.
  Json program_, hosts_;
  // Of the latest run_until(): how long it took, and when the output reached each size.
  Nanos boot_time_ = 0;
  std::map<std::size_t, Nanos> printed_at_;
  std::map<std::size_t, Nanos>::const_iterator next_output_;
  std::string boot_output_;
  // A copy waits for as long as the snapshot's boot took, so that it sees no clock jump.
  Nanos snapshot_age_ = 0, wake_at_ = 0;
  bool is_awake_ = false, has_exited_ = false;

  std::mt19937_64 intervals_;
  Nanos next_request_ = kNever, requests_until_ = 0;
  int last_request_ = kFirstRequest;
  std::set<int> unanswered_;
};

}  // namespace

std::unique_ptr<Supervisor> supervise_program(char* const* command) {
  return std::make_unique<ProgramSupervisor>(command);
}

}  // namespace holdfast::runtime
