// The command line of holdfast_soak. See kHelp.
#include <fmt/format.h>

#include <atomic>
#include <boost/program_options.hpp>
#include <csignal>
#include <fstream>
#include <iostream>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "sim/os/environment_failure.h"
#include "tests/lockcore/soak/soak.h"
#include "tests/lockcore/soak/worker.h"

namespace holdfast::soak {
namespace {

namespace options = boost::program_options;
using nlohmann::json;

std::atomic<bool> interrupted{false};

struct Part {
  std::string name;
  SoakOptions options;
};

struct Request {
  std::vector<Part> parts;
  std::string json_file;
};

constexpr const char* kHelp =
    "holdfast_soak: runs several processes that compete for a lock while real Redis servers are\n"
    "killed and paused, and reports safety violations.\n"
    "  holdfast_soak --minutes 5                           every topology, for 5 minutes each\n"
    "  holdfast_soak --topology five --seconds 30\n"
    "  holdfast_soak --topology one --broken no-token      a broken lock: exit code 1\n"
    "Exit codes: 0 passed, 1 unexplained violations, 2 bad usage, 3 inconclusive (environment\n"
    "failure or run too short), 130 interrupted.\n";

options::options_description described() {
  options::options_description all("Options");
  auto add = all.add_options();
  add("help", "this text");
  add("topology", options::value<std::string>()->default_value("all"),
      "one, five, sentinel, sentinel-wait (with WAIT), cluster or all");
  add("minutes", options::value<double>(), "duration per topology (default 1)");
  add("seconds", options::value<double>(), "duration per topology in seconds");
  add("workers", options::value<int>()->default_value(4), "processes, 2 to 64");
  add("seed", options::value<std::uint64_t>()->default_value(1), "seed for the fault schedule");
  add("broken", options::value<std::string>()->default_value("no"),
      "use a deliberately broken lock: no, no-token (releases with a plain DEL), no-lease-end "
      "(ignores expiry), no-wait (skips WAIT)");
  add("json", options::value<std::string>(), "write the results to this file");
  return all;
}

[[noreturn]] void refuse(const std::string& why) { throw options::error(why); }

Defect broken_of(const std::string& word) {
  if (word == "no") return Defect::none;
  if (word == "no-token") return Defect::no_token;
  if (word == "no-lease-end") return Defect::no_lease_end;
  if (word == "no-wait") return Defect::no_wait;
  refuse("--broken " + word + ": expected no, no-token, no-lease-end or no-wait");
}

std::vector<Part> parts_of(const std::string& word, const SoakOptions& common) {
  const std::vector<std::pair<std::string, Kind>> known = {
      {"one", Kind::one},           {"five", Kind::five},
      {"sentinel", Kind::sentinel}, {"sentinel-wait", Kind::sentinel},
      {"cluster", Kind::cluster},
  };
  std::vector<Part> parts;
  for (const auto& [name, kind] : known) {
    if (word != "all" && word != name) continue;
    parts.push_back({name, common});
    parts.back().options.kind = kind;
    parts.back().options.replicas = name == "sentinel-wait" || kind == Kind::cluster ? 1 : 0;
  }
  if (parts.empty()) {
    refuse("--topology " + word + ": expected one, five, sentinel, sentinel-wait, cluster or all");
  }
  return parts;
}

Duration length_of(const options::variables_map& given) {
  if (given.count("minutes") + given.count("seconds") > 1) {
    refuse("use either --minutes or --seconds");
  }
  double seconds = 60;
  if (given.count("minutes") > 0) seconds = given["minutes"].as<double>() * 60;
  if (given.count("seconds") > 0) seconds = given["seconds"].as<double>();
  if (!(seconds >= 1 && seconds <= 86'400 * 7)) refuse("the length must be 1 second to 7 days");
  return std::chrono::milliseconds(static_cast<std::int64_t>(seconds * 1000));
}

std::optional<Request> read(int count, char** words) {
  options::variables_map given;
  options::store(options::parse_command_line(count, words, described()), given);
  if (given.count("help") > 0) return std::nullopt;
  SoakOptions common;
  common.length = length_of(given);
  common.workers = given["workers"].as<int>();
  if (common.workers < 2 || common.workers > 64) refuse("--workers must be 2 to 64");
  common.seed = given["seed"].as<std::uint64_t>();
  common.broken = broken_of(given["broken"].as<std::string>());
  Request request{parts_of(given["topology"].as<std::string>(), common), {}};
  if (given.count("json") > 0) request.json_file = given["json"].as<std::string>();
  for (const Part& part : request.parts) {
    if (common.broken == Defect::no_token && part.options.kind != Kind::one) {
      refuse("--broken no-token requires --topology one");
    }
    if (common.broken == Defect::no_wait && part.options.replicas == 0) {
      refuse("--broken no-wait requires --topology sentinel-wait");
    }
  }
  return request;
}

void print(const Part& part, const SoakResult& result) {
  constexpr std::size_t kMostLines = 20;
  const SoakStats& stats = result.stats;
  fmt::print(
      "{:<14} {} acquisitions, {} renewed, {} kills, {} pauses, {} failovers, {} losses notified\n"
      "  {} lease overlaps, {} lost updates, {} stale writes accepted, {} refused,\n"
      "  {} token regressions, {} writes by valid owners refused\n",
      part.name, stats.acquisitions, stats.renewed, result.kills, result.pauses, result.failovers,
      stats.losses_notified, stats.lease_overlaps, stats.lost_updates, stats.stale_accepted,
      stats.stale_refused, stats.token_regressions, stats.owner_refused);
  fmt::print("  writes that ignore the lease: {} updates lost with fencing, {} without\n",
             result.lost_increments.fenced, result.lost_increments.unfenced);
  for (std::size_t i = 0; i < std::min(kMostLines, stats.lines.size()); ++i) {
    fmt::print("  {}\n", stats.lines[i]);
  }
  if (stats.lines.size() > kMostLines) {
    fmt::print("  and {} more\n", stats.lines.size() - kMostLines);
  }
  if (!result.lock_failure.empty()) fmt::print("  FAILED: {}\n", result.lock_failure);
  if (!result.inconclusive.empty()) fmt::print("  inconclusive: {}\n", result.inconclusive);
  std::fflush(stdout);
}

json in_json(const Part& part, const SoakResult& result) {
  const SoakStats& stats = result.stats;
  return {{"topology", part.name},
          {"seconds", std::chrono::duration<double>(part.options.length).count()},
          {"workers", part.options.workers},
          {"seed", part.options.seed},
          {"acquisitions", stats.acquisitions},
          {"renewed", stats.renewed},
          {"kills", result.kills},
          {"pauses", result.pauses},
          {"failovers", result.failovers},
          {"losses_notified", stats.losses_notified},
          {"lease_overlaps", stats.lease_overlaps},
          {"lost_updates", stats.lost_updates},
          {"lost_with_fencing", result.lost_increments.fenced},
          {"lost_without_fencing", result.lost_increments.unfenced},
          {"stalled_writes", stats.stalled_writes},
          {"stale_writes_accepted", stats.stale_accepted},
          {"stale_writes_refused", stats.stale_refused},
          {"token_regressions", stats.token_regressions},
          {"owners_writes_refused", stats.owner_refused},
          {"unexplained", stats.unexplained},
          {"interrupted", result.interrupted},
          {"lock_failure", result.lock_failure},
          {"inconclusive", result.inconclusive},
          {"violations", stats.lines},
          {"disruptions", stats.disruptions}};
}

// Reports a startup failure as an inconclusive result, so that the other topologies still run.
SoakResult soak(const SoakOptions& options) {
  try {
    return run_soak(options, interrupted);
  } catch (const os::EnvironmentFailure& failure) {
    SoakResult result;
    result.interrupted = interrupted;
    result.inconclusive = failure.what();
    return result;
  }
}

int run(const Request& request) {
  json all = json::array();
  bool wrong = false, inconclusive = false;
  for (const Part& part : request.parts) {
    if (interrupted) break;
    const SoakResult result = soak(part.options);
    print(part, result);
    all.push_back(in_json(part, result));
    wrong = wrong || !result.lock_failure.empty();
    inconclusive = inconclusive || !result.inconclusive.empty();
  }
  if (!request.json_file.empty()) {
    std::ofstream file(request.json_file);
    file << all.dump(2) << "\n";
    if (!file.flush()) throw os::EnvironmentFailure("cannot write " + request.json_file);
  }
  if (interrupted) return 130;
  if (wrong) return 1;
  return inconclusive ? 3 : 0;
}

int start(int count, char** words) {
  if (count == 3 && std::string(words[1]) == "worker") return run_worker(words[2]);
  std::signal(SIGINT, [](int) { interrupted = true; });
  std::signal(SIGTERM, [](int) { interrupted = true; });
  try {
    const auto request = read(count, words);
    if (!request) {
      std::cout << kHelp << described();
      return 0;
    }
    return run(*request);
  } catch (const options::error& error) {
    std::cerr << "holdfast_soak: " << error.what() << "\n";
    return 2;
  } catch (const os::EnvironmentFailure& failure) {
    std::cerr << "holdfast_soak: " << failure.what() << "\n";
    return interrupted ? 130 : 3;
  }
}

}  // namespace
}  // namespace holdfast::soak

int main(int count, char** words) { return holdfast::soak::start(count, words); }
