#include "scenarios/src/worlds/live/backends/redis/redis_process.h"

#include <re2/re2.h>

#include <algorithm>
#include <deque>
#include <fstream>
#include <system_error>
#include <thread>
#include <utility>

#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/worlds/live/network/reserved_port.h"
#include "sim/os/environment_failure.h"

namespace holdfast::live {
namespace {

using namespace std::chrono_literals;
using model::Persistence;

constexpr Duration kStartTimeout = 10s;
constexpr const char* kAclFile = "users.acl";
constexpr const char* kMasterLoginFile = "master-login.conf";

const char* fsync_policy(Persistence persistence) {
  if (persistence == Persistence::aof_always) return "always";
  return persistence == Persistence::aof_everysec ? "everysec" : "no";
}

// Returns the text of a warning-level log line ("7:M 20 Dec 2026 07:26:48.741 # text"), or an empty
// string for other levels. A line without this prefix is returned unchanged.
std::string warning_text(const std::string& line) {
  constexpr std::size_t kDate = 24;  // The length of the date and time.
  const std::size_t colon = line.find(':');
  const std::size_t mark = colon + 3 + kDate + 1;  // The position of the level's character.
  if (colon > 10 || mark + 2 > line.size() || line[mark + 1] != ' ') return line;
  return line[mark] == '#' ? line.substr(mark + 2) : std::string();
}

// Filters out the startup banner, tuning advice and separators, which Redis also logs as warnings.
bool is_error_text(const std::string& text) {
  static const RE2 noise(
      "^(WARNING|oO0|Redis version=|Configuration loaded|Server initialized|===|---|!!!)");
  return !text.empty() && !RE2::PartialMatch(text, noise);
}

// Returns true for the line of a crash report that gives the cause. A long state dump follows it.
bool is_crash_cause(const std::string& text) {
  static const RE2 cause("crashed by signal|Guru Meditation|==> ");
  return RE2::PartialMatch(text, cause);
}

bool has_aof(Persistence persistence) {
  return persistence == Persistence::aof_no || persistence == Persistence::aof_everysec ||
         persistence == Persistence::aof_always;
}

}  // namespace

RedisProcess::RedisProcess(const ServerBinary& binary, RedisOptions options)
    : binary_(binary), options_(std::move(options)) {
  const bool any_port = options_.port == 0;
  std::error_code error;
  std::filesystem::create_directories(options_.folder, error);
  if (error) {
    throw os::EnvironmentFailure("cannot create " + options_.folder.string() + ": " +
                                 error.message());
  }
  if (!options_.admin_password.empty()) write_logins();

  // Another process may take the free port before Redis binds it, so retry.
  for (int attempts = any_port ? 5 : 1; attempts > 0; --attempts) {
    if (any_port) options_.port = ReservedPort().port();
    commands_ = std::make_unique<CommandConnection>(endpoint());
    launch();
    if (wait_until_ready()) return;
    if (last_log_errors().find("Address already in use") == std::string::npos) break;
  }
  fail("failed to start: " + child_->exit_description());
}

Endpoint RedisProcess::endpoint() const {
  return {.name = options_.name,
          .host = "127.0.0.1",
          .port = options_.port,
          .user = options_.admin_password.empty() ? "" : kAdminUser,
          .password = options_.admin_password};
}

// Other users can read a command line, but not the files in the run's folder.
void RedisProcess::write_logins() const {
  std::ofstream(options_.folder / kAclFile)
      << acl_file_text(options_.client_rights, options_.admin_password, binary_.major);
  std::ofstream(options_.folder / kMasterLoginFile)
      << "masteruser " << kAdminUser << "\nmasterauth " << options_.admin_password << "\n";
}

const std::string& RedisProcess::denied_access() {
  if (options_.admin_password.empty() || !is_responsive()) return denied_access_;

  // Each entry alternates names and values. The newest entry comes first.
  const Reply log = commands_->try_call({"ACL", "LOG"}, 1s).value_or(Reply());
  for (const Reply& entry : log.elements) {
    const auto object = std::ranges::find(entry.elements, "object", &Reply::text);
    if (entry.elements.end() - object > 1) denied_access_ = object[1].text;
  }
  return denied_access_;
}

// Returns the server's command line. Redis requires the configuration file to come first.
std::vector<std::string> RedisProcess::arguments() const {
  const Persistence persistence = options_.persistence;
  std::vector<std::string> result = {"redis-server"};
  if (!options_.configuration.empty()) result.push_back(options_.configuration.string());
  result.insert(
      result.end(),
      {"--bind", "127.0.0.1", "--port", std::to_string(options_.port), "--dir",
       options_.folder.string(), "--logfile", (options_.folder / "log").string(), "--save",
       persistence == Persistence::rdb ? options_.save_points : "", "--appendonly",
       has_aof(persistence) ? "yes" : "no", "--appendfsync", fsync_policy(persistence),
       "--repl-diskless-sync-delay", std::to_string(options_.sync_delay.count())});

  if (binary_.major >= 7) {
    result.insert(result.end(), {"--enable-debug-command", "local"});
  }
  // Redis 8.12 refuses to start a Cluster node whose bus has no TLS. Earlier releases do not, and
  // most lack the flag.
  const bool is_cluster_node = std::ranges::count(options_.extra, "--cluster-enabled") > 0;
  if (is_cluster_node && binary_.family == model::RedisVersion::redis_8_4 &&
      std::pair(binary_.major, binary_.minor) >= std::pair(8, 12)) {
    result.insert(result.end(), {"--cluster-bus-port-protected-mode", "no"});
  }
  if (!options_.admin_password.empty()) {
    result.insert(result.end(), {"--aclfile", options_.folder / kAclFile, "--include",
                                 options_.folder / kMasterLoginFile});
  }
  if (options_.replica_of) {
    result.insert(result.end(), {"--replicaof", options_.replica_of->host,
                                 std::to_string(options_.replica_of->port)});
  }

  result.insert(result.end(), options_.extra.begin(), options_.extra.end());
  return result;
}

void RedisProcess::launch() {
  os::SpawnOptions plan{binary_.path, arguments(), options_.environment};
  plan.output = options_.folder / "output";
  child_ = start_private_server(plan);
  killed_ = false;
}

// Waits until the server has loaded its data. Compares process_id, because an unrelated server
// could be listening on the same port.
bool RedisProcess::wait_until_ready() {
  const Instant end = os::host_now() + kStartTimeout;
  while (child_->running() && os::host_now() < end) {
    const auto reply = commands_->try_call({"INFO", "server"}, 1s);
    const std::string process = reply ? info_field(reply->text, "process_id") : std::string();
    const auto pong = commands_->try_call({"PING"}, 1s);  // An error while the server is loading.
    if (pong && !pong->is_error() && process == std::to_string(child_->pid())) return true;

    commands_->disconnect();
    std::this_thread::sleep_for(2ms);
  }
  return false;
}

// Returns the last three errors in the server's output and log, each preceded by "; ". Skips the
// state dump after a crash.
std::string RedisProcess::last_log_errors() const {
  constexpr std::size_t kMost = 3;
  std::deque<std::string> errors;
  for (const char* file : {"output", "log"}) {
    std::ifstream in(options_.folder / file);
    for (std::string line; std::getline(in, line);) {
      const std::string text = warning_text(line);
      if (!is_error_text(text)) continue;
      errors.push_back(text);
      if (errors.size() > kMost) errors.pop_front();
      if (is_crash_cause(text)) break;
    }
  }

  std::string text;
  for (const auto& one : errors) text += "; " + one;
  return text;
}

std::string RedisProcess::describe(const std::string& problem) const {
  return "redis-server " + options_.name + " (port " + std::to_string(options_.port) + ") " +
         problem + last_log_errors();
}

void RedisProcess::prepare_to_exit() {
  if (const auto why = unexpected_exit()) throw os::EnvironmentFailure(*why);

  // Redis may reply to a client before it writes to MONITOR, so a kill could hide an acknowledged
  // write. Stop further writes, and wait one round trip for the output of the earlier ones.
  constexpr auto kTimeout = std::chrono::milliseconds(50);  // The server may be paused.
  if (commands_->try_call({"CLIENT", "PAUSE", "1000", "WRITE"}, kTimeout)) {
    std::ignore = commands_->try_call({"PING"}, kTimeout);
    denied_access();  // The server's ACL log is about to be lost.
  }

  killed_ = true;
}

os::FaultEvidence RedisProcess::kill_hard() {
  prepare_to_exit();
  was_shut_down_ = false;
  commands_->disconnect();
  return child_->kill_hard();
}

os::FaultEvidence RedisProcess::shut_down() {
  const Instant begun = os::host_now();
  prepare_to_exit();
  was_shut_down_ = true;

  // Before Redis 7, a server never waits for its replicas.
  Command command = {"SHUTDOWN"};
  if (binary_.major >= 7) command.add("NOW");
  std::ignore = commands_->try_call(command, kStartTimeout);
  if (!child_->wait_for_exit(kStartTimeout)) fail("did not exit after SHUTDOWN");
  return {begun, os::host_now(), child_->exit_description()};
}

os::FaultEvidence RedisProcess::restart(Persistence persistence,
                                        std::optional<MasterAddress> replica_of) {
  const Instant begun = os::host_now();
  options_.persistence = persistence;
  options_.replica_of = std::move(replica_of);

  if (persistence == Persistence::none) {
    std::error_code ignored;
    std::filesystem::remove(options_.folder / "dump.rdb", ignored);
    std::filesystem::remove_all(options_.folder / "appendonlydir", ignored);
    std::filesystem::remove(options_.folder / "appendonly.aof", ignored);
  }

  launch();
  if (!wait_until_ready()) fail("failed to restart: " + child_->exit_description());

  const Reply size = call({"DBSIZE"});  // Fails on a Sentinel.
  const std::string keys = size.is_error() ? "" : ", " + std::to_string(size.integer) + " keys";
  return {begun, os::host_now(), "run id " + info("server", "run_id") + keys};
}

void RedisProcess::set_sync_delay(std::chrono::seconds delay) {
  options_.sync_delay = delay;
  const Reply reply =
      call({"CONFIG", "SET", "repl-diskless-sync-delay", std::to_string(delay.count())});
  if (!reply.is_ok()) fail("rejected repl-diskless-sync-delay: " + reply.text);
}

os::FaultEvidence RedisProcess::promote() {
  const Instant begun = os::host_now();
  call({"REPLICAOF", "NO", "ONE"});
  options_.replica_of.reset();
  const Reply role = call({"ROLE"});
  if (role.elements.empty() || role.elements.front().text != "master") {
    fail("is not a master after REPLICAOF NO ONE");
  }
  return {begun, os::host_now(),
          "ROLE reports master, offset " + std::to_string(replication_offset())};
}

void RedisProcess::follow(const MasterAddress& master) {
  const Reply reply = call({"REPLICAOF", master.host, std::to_string(master.port)});
  if (reply.is_error()) fail("rejected REPLICAOF: " + reply.text);
  options_.replica_of = master;
}

void RedisProcess::wait_for_replicas(int count, Duration timeout) {
  const Command wait = {"WAIT", std::to_string(count), std::to_string(timeout / 1ms)};
  // Wait for the snapshots first. A replica's stream has only the commands after its snapshot.
  call(wait, timeout + 2s);

  // Put a command into the replication stream. Otherwise a replica's acknowledgement of the
  // snapshot would satisfy WAIT before the stream has started.
  call({"PUBLISH", "holdfast:in-step", ""});

  // A cluster node does not replicate PUBLISH, but it replicates a flush even if it has no keys.
  if (info("cluster", "cluster_enabled") == "1" && call({"DBSIZE"}).is_integer(0)) {
    call({"FLUSHALL"});
  }
  call({"PING"});  // WAIT uses the replication offset as of this connection's last command.

  const Reply reply = call(wait, timeout + 2s);
  if (reply.is_error() || reply.integer < count) {
    fail("has " + std::to_string(reply.integer) + " synchronized replicas, expected " +
         std::to_string(count) + " " + reply.text);
  }
}

Reply RedisProcess::call(const Command& command, Duration timeout) {
  if (const auto why = unexpected_exit()) throw os::EnvironmentFailure(*why);
  auto reply = commands_->try_call(command, timeout);

  // A fault or a role change may have closed the idle connection, so retry once.
  if (!reply && commands_->closed_by_server()) {
    reply = commands_->try_call(command, timeout);
  }

  if (!reply) fail("did not reply to " + std::string(command[0]) + ": " + commands_->last_error());
  return *std::move(reply);
}

std::string RedisProcess::info(const std::string& section, const std::string& field) {
  return info_field(call({"INFO", section}).text, field);
}

std::int64_t RedisProcess::replication_offset() {
  const Reply reply = call({"INFO", "replication"});
  const std::string role = info_field(reply.text, "role");
  const std::string text =
      info_field(reply.text, role == "slave" ? "slave_repl_offset" : "master_repl_offset");
  return model::parse_number<std::int64_t>(text).value_or(0);
}

}  // namespace holdfast::live
