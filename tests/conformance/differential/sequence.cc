#include "tests/conformance/differential/sequence.h"

#include <array>
#include <chrono>
#include <string_view>

#include "sim/redis/text/letter_case.h"
#include "tests/conformance/differential/command_generator.h"
#include "tests/conformance/differential/script_generator.h"
#include "tests/conformance/harness/command_text.h"

namespace holdfast::conformance {
namespace {

using namespace std::chrono_literals;

constexpr std::array<Duration, 14> kClockSteps{1ms,   1ms, 10ms, 99ms, 100ms, 101ms, 999us,
                                               500us, 1s,  2s,   1min, -50ms, -1s,   1h};

// Chooses new weights for each sequence (swarm testing), so that some sequences focus on one
// command family and others mix many.
class Generator {
 public:
  Generator(std::uint64_t seed, std::uint64_t number, bool roles)
      : random_(seed, sim::Purpose::faults, number), commands_(random_) {
    for (std::uint64_t& weight : weights_) {
      weight = random_.chance(500'000) ? 1 + random_.below(10) : 0;
    }
    if (random_.chance(700'000)) weights_[index(Family::messages)] = 0;
    if (random_.chance(700'000)) weights_[index(Family::blocking)] = 0;
    if (weights_[index(Family::transactions)] > 0) weights_[index(Family::blocking)] = 0;
    weights_[index(Family::strings)] += 1;
    connections_ = static_cast<int>(1 + random_.below(kConnections));
    clock_jump_ppm_ = random_.chance(600'000) ? 100'000 : 0;
    replica_ppm_ = random_.chance(400'000) ? 80'000 : 0;
    pipeline_ppm_ = static_cast<std::uint32_t>(random_.below(900'000));
    script_ppm_ = random_.chance(400'000) ? static_cast<std::uint32_t>(random_.below(700'000)) : 0;
    mutation_ppm_ = random_.chance(500'000) ? 50'000 : 0;
    if (!roles) return;
    role_change_ppm_ = 60'000;
    replica_ppm_ = 400'000;
  }

  Sequence sequence() {
    const std::uint64_t length = 5 + random_.below(70);
    Sequence result;
    while (result.size() < length) result.push_back(step());
    // The digests reveal differences in data that no reply has exposed.
    result.push_back({0, false, Command{"debug", "digest"}, {}});
    if (replica_ppm_ > 0) result.push_back({kOnReplica, false, Command{"debug", "digest"}, {}});
    for (int connection = 0; connection < connections_; ++connection) {
      result.push_back({connection, false, Command{"ping", "end"}, {}});
    }
    return result;
  }

 private:
  static std::size_t index(Family family) { return static_cast<std::size_t>(family); }

  FuzzStep step() {
    if (role_change_ppm_ > 0 && random_.chance(role_change_ppm_)) {
      return {0, false, {}, {}, static_cast<Roles>(1 + random_.below(3))};
    }
    if (random_.chance(clock_jump_ppm_))
      return {0, false, {}, kClockSteps[random_.below(kClockSteps.size())]};
    if (random_.chance(replica_ppm_)) return {kOnReplica, false, command(), {}};
    if (!random_.chance(400'000))
      connection_ = static_cast<int>(random_.below(static_cast<std::uint64_t>(connections_)));
    return {connection_, random_.chance(pipeline_ppm_), command(), {}};
  }

  Command command() {
    if (random_.chance(script_ppm_)) return random_script(random_);
    Command made = commands_.expand(choose());
    if (random_.chance(mutation_ppm_)) commands_.mutate(made);
    return made;
  }

  std::string_view choose() {
    const auto commands = command_templates();
    while (true) {
      const CommandTemplate& one = commands[random_.below(commands.size())];
      if (random_.below(11) < weights_[index(one.family)]) return one.words;
    }
  }

  sim::Random random_;
  CommandGenerator commands_;
  std::array<std::uint64_t, static_cast<std::size_t>(Family::count)> weights_{};
  int connections_ = 1;
  int connection_ = 0;
  std::uint32_t clock_jump_ppm_ = 0;  // These probabilities are in parts per million.
  std::uint32_t replica_ppm_ = 0;
  std::uint32_t pipeline_ppm_ = 0;
  std::uint32_t script_ppm_ = 0;
  std::uint32_t mutation_ppm_ = 0;
  std::uint32_t role_change_ppm_ = 0;
};

// Returns true for an automatic stream ID, a relative TTL or the timeout in queue_templates().
bool reads_clock(const Command& command) {
  for (std::size_t i = 0; i < command.size(); ++i) {
    for (const char* word :
         {"*", "ex", "px", "hexpire", "hpexpire", "httl", "hpttl", "pttl", "150"}) {
      if (sim::redis::equals_lowercase(command[i], word)) return true;
    }
  }
  return false;
}

}  // namespace

Sequence generate(std::uint64_t seed, std::uint64_t number, bool roles) {
  return Generator(seed, number, roles).sequence();
}

Sequence generate_for_queues(std::uint64_t seed, std::uint64_t number, bool frozen_clock) {
  sim::Random random(seed, sim::Purpose::faults, number);
  CommandGenerator commands(random);
  Sequence result = {{2, false, {"config", "set", "notify-keyspace-events", "EA"}},
                     {2, false, {"psubscribe", "__keyevent*"}}};

  // Neighbouring templates use the same keys, so a sequence takes most commands from a few of them.
  const auto templates = queue_templates();
  const std::uint64_t focus = random.below(templates.size());
  for (int i = 0; i < 60; ++i) {
    const std::uint64_t offset = random.below(random.chance(900'000) ? 12 : templates.size());
    const Command command = commands.expand(templates[(focus + offset) % templates.size()]);
    if (!frozen_clock && reads_clock(command)) continue;
    // Only one connection has timeouts, because Redis ends simultaneous ones in no fixed order.
    const int connection = reads_clock(command) ? 0 : static_cast<int>(random.below(2));
    result.push_back({connection, false, command});
    if (random.chance(50'000)) result.push_back({.clock_step = 101ms});
  }
  result.push_back(
      {0, false, {"eval", "return redis.call('echo', ARGV[1] + 0)", "0", commands.value("Q")}});

  for (const char* key : {"1", "2"}) {
    const auto name = [key](const char* type) { return type + std::string(key); };
    result.push_back({kOnReplica, false, {"xrange", name("x"), "-", "+"}});
    result.push_back({kOnReplica, false, {"hgetall", name("h")}});
    result.push_back(
        {kOnReplica, false, {"hpexpiretime", name("h"), "fields", "3", "f1", "f2", "f3"}});
    result.push_back({kOnReplica, false, {"pexpiretime", name("s")}});
    result.push_back({kOnReplica, false, {"smembers", name("t")}});
  }
  return result;
}

std::string text_of(const Sequence& sequence) {
  std::string text;
  for (const FuzzStep& step : sequence) {
    if (step.roles != Roles::unchanged) {
      constexpr std::array<std::string_view, 4> kTexts = {"", "both servers are masters",
                                                          "n1 is the master, r1 its replica",
                                                          "r1 is the master, n1 its replica"};
      text.append("  roles  ").append(kTexts[static_cast<std::size_t>(step.roles)]).append("\n");
      continue;
    }
    if (step.command.empty()) {
      text += "  clock  " + std::to_string(step.clock_step / 1us) + " us\n";
      continue;
    }
    text += step.connection == kOnReplica ? "  replica"
                                          : "  conn " + std::to_string(step.connection) + " ";
    text += (step.pipelined ? " + " : "   ") + format_command(step.command) + "\n";
  }
  return text;
}

}  // namespace holdfast::conformance
