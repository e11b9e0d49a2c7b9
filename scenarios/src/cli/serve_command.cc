// `holdfast serve` exposes a scenario's simulated servers on TCP ports.
#include <uv.h>

#include <boost/program_options.hpp>

#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/model/distribution.h"
#include "scenarios/src/model/read/parse.h"
#include "scenarios/src/worlds/serve/control_path.h"
#include "scenarios/src/worlds/serve/service.h"

namespace holdfast::cli {

namespace {

po::options_description serve_options_description() {
  po::options_description options(
      "usage: holdfast serve SCENARIO [options]\n"
      "Runs the scenario's simulated servers and faults in real time on 127.0.0.1 until Ctrl-C.\n"
      "Any Redis client can connect, and `holdfast fault` injects more faults.\n"
      "SCENARIO is a file or a catalogue name.\n\n"
      "exit codes: 0 stopped, 2 bad usage or input, 3 port in use or disk error\n\n"
      "example: holdfast serve failover-loses-lock --port 7001\n\noptions");
  auto add = options.add_options();
  add("port", po::value<int>()->default_value(0),
      "first of consecutive server ports (0: any free ports)");
  add("control", po::value<std::string>(),
      "path of the Unix socket for `holdfast fault` (default: in the user's runtime directory)");
  add("scale", po::value<double>()->default_value(1.0),
      "multiply the scenario's durations by this factor (0.1 injects faults ten times sooner)");
  add("seed", po::value<Count>()->default_value({1}, "1"), "random seed");
  add("out", po::value<std::string>()->default_value(""),
      "folder for traffic.jsonl, a log of all commands and replies");
  return options;
}

// Stops the event loop on SIGINT or SIGTERM, even while the loop is idle.
class StopOnSignal {
 public:
  explicit StopOnSignal(util::UvLoop& core) : core_(core) {
    const auto stop = [](uv_signal_t* signal, int) {
      interrupted.store(true);
      static_cast<util::UvLoop*>(signal->data)->stop();
    };
    for (std::size_t i = 0; i < 2; ++i) {
      uv_signal_init(core.uv(), &signals_[i]);
      signals_[i].data = &core;
      uv_signal_start(&signals_[i], stop, i == 0 ? SIGINT : SIGTERM);
    }
  }
  ~StopOnSignal() {
    for (auto& signal : signals_) uv_close(reinterpret_cast<uv_handle_t*>(&signal), nullptr);
    uv_run(core_.uv(), UV_RUN_NOWAIT);
  }
  StopOnSignal(const StopOnSignal&) = delete;
  StopOnSignal& operator=(const StopOnSignal&) = delete;

 private:
  util::UvLoop& core_;
  uv_signal_t signals_[2] = {};
};

void print_event(const std::string& line) { print(line + "\n"); }

// Serves until SIGINT or SIGTERM, and then prints the summary. Returns the exit code.
int serve(const model::Scenario& scenario, const serve::ServiceOptions& options) {
  util::UvLoop core;
  serve::Service service(core, scenario, options, print_event);

  const StopOnSignal until(core);
  for (const auto& line : service.startup_lines()) print_event(line);
  core.run([] { return interrupted.load(); });

  for (const auto& line : service.summary()) print_event(line);
  return service.flush_record() ? kOk : kEnvironmentFailure;
}

// Checks the scenario file and the options, and then calls serve().
int serve_file(const std::string& file, const po::variables_map& values) {
  const int port = values["port"].as<int>();
  serve::ServiceOptions options;
  options.control = values.contains("control") ? values["control"].as<std::string>()
                                               : serve::default_control_path();
  options.scale = values["scale"].as<double>();

  auto parsed = model::parse_file(file, {}, model::Worlds::served);
  if (const auto* errors = std::get_if<std::vector<model::ParseError>>(&parsed)) {
    print_all(*errors);
    return kBadInput;
  }
  const auto& scenario = std::get<model::Scenario>(parsed);
  if (const auto& lag = scenario.replication_lag) {
    const model::ParseError error{lag->origin,
                                  "serve does not support \"replication_lag\"; use the hold fault"};
    bad_input(error.text());
  }

  // Each server and each Sentinel takes one of the consecutive ports.
  const int highest_port =
      65536 - static_cast<int>(scenario.servers.size() + scenario.sentinels.size());
  if (port < 0 || port > highest_port) {
    bad_input("serve: --port: expected 0 to " + std::to_string(highest_port));
  }
  if (options.control.find_first_not_of("0123456789") == std::string::npos) {
    bad_input("serve: --control: expected the path of a Unix socket, such as ./control.sock");
  }
  if (!(options.scale > 0 && options.scale <= 1)) {
    bad_input("serve: --scale: expected a number above 0 and up to 1");
  }

  options.frontend.port = static_cast<std::uint16_t>(port);
  options.frontend.seed = *read_count(values, "seed");
  options.out = values["out"].as<std::string>();
  return serve(scenario, options);
}

}  // namespace

int serve_command(const Arguments& arguments) {
  for (const std::string& argument : arguments) {
    if (argument != "--keys" && !argument.starts_with("--keys=")) continue;
    bad_input(
        "serve: --keys was removed, because serve no longer looks for overlaps; use `holdfast new "
        "--app` and `holdfast test`");
  }

  const auto parsed = parse_arguments("serve", arguments, serve_options_description());
  const auto files = parsed.positional.empty() ? Arguments() : scenario_files(parsed.positional);
  if (files.size() != 1) bad_input("serve: expected one scenario file or catalogue name");
  return serve_file(files.front(), parsed.values);
}

}  // namespace holdfast::cli
