#include "scenarios/src/suite/measure/fault_forms.h"

#include <algorithm>
#include <ranges>

namespace holdfast::suite {
namespace {

using model::ClockChange;
using model::Direction;
using model::Fault;
using model::Partition;
using model::PartitionMode;
using plan::on_process;
using Forms = std::vector<FaultForm>;
using Hosts = std::vector<std::string>;
using enum FaultForm::Target;

constexpr Phases kAtCommands = kInAcquire | kInRenewal | kInRelease;
constexpr Phases kBeforeCalls = kBeforeAcquire | kBeforeRenewal | kBeforeRelease;
constexpr Phases kWhileHolding = kGranted | kBeforeRenewal;

// A replica acknowledges its master's writes once a second, so a shorter lag goes unnoticed.
constexpr Ms kLongestLag{1'000};
// A Kubernetes service moves about this fast. A longer time only adds to the blocked time.
constexpr Ms kNameMovesAfter{100};

// Returns a fault on the victim's process, which lasts for its size if it has one.
auto on_victim(const Fault& effect) {
  return [effect](const Placement& at) {
    const auto duration = at.size > Duration() ? std::optional(at.size) : std::nullopt;
    return Faults{on_process(effect, at.victim, at.onset.when_to_stop, duration)};
  };
}

// Like on_victim(), for the links from the victim to the masters.
auto on_links(const Stage& stage, const Fault& effect) {
  return [&stage, effect](const Placement& at) {
    const auto duration = at.size > Duration() ? std::optional(at.size) : std::nullopt;
    return stage.parts.on_masters(effect, at.victim, at.onset.when, duration);
  };
}

auto on_masters(const Stage& stage, const Fault& effect) {
  return [&stage, effect](const Placement& at) {
    return stage.parts.on_masters(effect, "", at.onset.when);
  };
}

Forms pauses() {
  const auto pause = on_victim(model::Pause{});
  // The client's timeout is already running, but its request leaves only after the pause.
  const auto while_connecting = [pause](Placement at) {
    at.onset.when_to_stop = {.at = Stage::kStart + std::chrono::microseconds(1)};
    return pause(at);
  };
  return {{holder, kWhileHolding | kBeforeWrite | kAtCommands, kAtCommands | kWhileWaiting, pause},
          {holder, 0, kBeforeAcquire, while_connecting}};
}

Forms network_delays(const Stage& stage) {
  const auto delay = [&stage](Direction direction) {
    return [&stage, direction](const Placement& at) {
      return stage.parts.on_masters(model::Delay{at.size, direction}, at.victim, at.onset.when,
                                    at.heals ? std::optional(stage.lead) : std::nullopt);
    };
  };
  // After an earlier job, an acquire needs fewer round trips, and so outlasts a longer delay. A
  // short delay then also hits the request itself, and not only the opening of its connection.
  return {{holder, kBeforeCalls | kBetweenJobs, kBeforeAcquire, delay(Direction::to_client), true},
          {holder, kBeforeCalls, kBeforeCalls | kBetweenJobs, delay(Direction::to_server), true}};
}

Forms outages(const Stage& stage) {
  const auto cut = [&](PartitionMode mode, Direction direction = Direction::both) {
    return on_links(stage, Partition{mode, direction});
  };
  const auto refused = cut(PartitionMode::refuse);
  // A first acquire may load its script on each master by itself. Only a later one sets all keys
  // at once, so that they all age while the replies are missing.
  constexpr Phases kBeforeReplies = kInAcquire | kInRenewal | kBetweenJobs;
  Forms forms{
      {holder, kBeforeCalls, kBeforeRelease | kInAcquire | kWhileWaiting, refused},
      {holder, kBeforeRenewal | kInAcquire | kInRenewal, kBeforeCalls, cut(PartitionMode::hold),
       true, true},
      {holder, kBeforeRenewal, kBeforeRelease, on_links(stage, plan::rejected_writes())},
      {holder, kBeforeRenewal | kAtCommands, kInAcquire, cut(PartitionMode::stall)},
      {holder, kBeforeReplies, kInAcquire, cut(PartitionMode::buffer, Direction::to_client), true},
      {holder, kBeforeReplies, 0, cut(PartitionMode::hold, Direction::to_client), true, true}};

  const std::size_t masters = stage.parts.masters.size(), majority = masters / 2 + 1;
  if (majority == masters) return forms;

  // A client that still reaches a minority retries at other times.
  for (FaultForm form : {forms[0], forms[1]}) {
    form.for_overlap = form.for_recovery = kBeforeCalls;
    form.faults = [from_all = form.faults, majority](const Placement& at) {
      Faults faults = from_all(at);
      faults.resize(majority);
      return faults;
    };
    forms.push_back(std::move(form));
  }
  return forms;
}

// A jump is the worst way for a clock to gain a given time, so these rows need no drift.
Forms server_clocks(const Stage& stage) {
  const auto jump = [&stage](const Placement& at) {
    return on_masters(stage, ClockChange{.step = at.size})(at);
  };
  return {{servers, kBeforeAcquire | kWhileHolding | kNearEnd, kGranted, jump}};
}

Forms client_clocks() {
  const auto jump = [](int sign) {
    return [sign](const Placement& at) {
      return Faults{on_process(ClockChange{.step = sign * at.size}, at.victim, at.onset.when)};
    };
  };
  return {{holder, kWhileHolding, kGranted, on_victim(ClockChange{ClockChange::Mode::freeze})},
          {holder, kBeforeAcquire | kWhileHolding, kWhileWaiting, jump(-1)},
          {holder, kGranted, 0, jump(1)},
          {rival, kBeforeAcquire, 0, jump(1)}};
}

Forms minority_outages(const Stage& stage) {
  const std::size_t minority = (stage.parts.masters.size() - 1) / 2;
  if (minority == 0) return {};

  Forms forms;
  for (const Fault& failure :
       {Fault(model::Crash{}), Fault(model::Pause{}), Fault(plan::rejected_writes())}) {
    // A lock that asks its masters in turn suffers most if the first ones fail.
    const auto on_first = [all = on_masters(stage, failure), minority](const Placement& at) {
      Faults faults = all(at);
      faults.resize(minority);
      return faults;
    };
    forms.push_back({servers, kBeforeCalls | kGranted | kAfterRace, kBeforeCalls, on_first});
  }
  return forms;
}

Forms restarts(const Stage& stage, const Fault& effect) {
  Forms forms{{servers, kWhileHolding | kAtCommands,
               kAtCommands | kGranted | kBeforeRelease | kBetweenJobs, on_masters(stage, effect)}};

  // A server can die after it has saved a key, and before it replies.
  const auto always_syncs = [&](const std::string& master) {
    return find_server(stage.subject.scenario, master)->persistence ==
           model::Persistence::aof_always;
  };
  const auto before_reply = [&stage, effect](const Placement& at) {
    Faults faults = stage.parts.on_masters(effect, "", delayed(at.onset.when, stage.round_trip));
    std::ranges::move(on_links(stage, model::DropReply{})(at), std::back_inserter(faults));
    return faults;
  };
  if (std::ranges::all_of(stage.parts.masters, always_syncs)) {
    forms.push_back({servers, 0, kInAcquire, before_reply});
  }

  // A server may just have saved its data, and so keep the key of a call that fails.
  const auto saves_now_and_then = [](const model::ServerSpec& server) {
    return server.persistence != model::Persistence::none &&
           server.persistence != model::Persistence::aof_always;
  };
  if (std::ranges::any_of(stage.subject.scenario.servers, saves_now_and_then)) {
    forms.front().for_overlap |= kDuringFsync;
    forms.push_back({servers, 0, kAtCommands | kBeforeRelease,
                     on_masters(stage, model::Restart{.orderly = true})});
  }
  return forms;
}

Forms evictions(const Stage& stage) {
  constexpr std::size_t kMostKeys = 4;  // A fair lock has three.
  Forms forms{{servers, kWhileHolding, kGranted | kBetweenJobs, on_masters(stage, model::Flush{})}};
  if (stage.keys.size() == 1) return forms;

  for (const std::string& key : stage.keys | std::views::take(kMostKeys)) {
    if (history::token_text(key) != key) continue;  // A file cannot name a binary key.
    forms.emplace_back(FaultForm(forms.front())).faults = on_masters(stage, model::Evict{key});
  }
  return forms;
}

// The faults that replace the first master that has replicas.
class Failovers {
 public:
  explicit Failovers(const Stage& stage) : stage_(stage) {
    for (const std::string& master : stage.parts.masters) {
      master_ = master;
      for (const model::ServerSpec& server : scenario_.servers) {
        if (server.replica_of == master) replicas_.push_back(server.name);
      }
      if (!replicas_.empty()) break;
    }
  }

  Forms dead_masters() const {
    if (replicas_.empty()) return {};
    Forms forms;
    for (const Duration lag : {Duration(stage_.lead), Duration(kLongestLag)}) {
      forms.push_back(form(lag, [*this, lag](const Placement& at) {
        Faults faults;
        for (const std::string& replica : replicas_) {
          faults.push_back({Partition{PartitionMode::buffer}, master_, replica, at.onset.when});
        }
        faults.push_back(on_process(model::Crash{}, master_, delayed(at.onset.when, lag)));
        return with_promotion(faults, delayed(at.onset.when, lag));
      }));
    }
    return forms;
  }

  // Returns splits that leave the master and `kept` of its replicas with the holders or the rivals.
  Forms splits(std::size_t kept) const {
    if (replicas_.size() <= kept) return {};
    const auto split = [&](PartitionMode mode, Duration delay, bool keeps_rivals = false) {
      return form(delay, [=, *this](Placement at) {
        if (keeps_rivals) std::swap(at.holders, at.rivals);
        const Partition effect{.mode = mode, .groups = sides(at, kept)};
        return with_promotion({{.effect = effect, .when = at.onset.when}},
                              delayed(at.onset.when, delay));
      });
    };
    const auto isolating_holders = [&](Duration delay) {
      FaultForm isolated = split(PartitionMode::hold, delay, /*keeps_rivals=*/true);
      isolated.for_overlap = kWhileHolding;
      isolated.for_recovery = kBetweenJobs;
      return isolated;
    };
    Forms forms{split(PartitionMode::refuse, stage_.lead), split(PartitionMode::hold, stage_.lead),
                isolating_holders(stage_.lead)};
    if (is_automatic()) return forms;

    // After one TTL, the key has expired on the side on which the holder cannot renew it.
    forms.push_back(split(PartitionMode::refuse, stage_.parts.ttl));
    forms.push_back(isolating_holders(stage_.parts.ttl + stage_.lead));
    return forms;
  }

  Forms moving_names() const {
    if (replicas_.empty() || is_automatic()) return {};
    const auto move = [&](bool is_dead, std::optional<Duration> demoted_after) {
      return form(kNameMovesAfter, [=, *this](const Placement& at) {
        const model::Promote promote{.name_moves_after = kNameMovesAfter,
                                     .old_master_demoted_after = demoted_after};
        Faults faults;
        if (is_dead) faults.push_back(on_process(model::Crash{}, master_, at.onset.when));
        faults.push_back(on_process(promote, replicas_.back(), at.onset.when));
        return faults;
      });
    };

    // If the old master stays writable, only a new process reaches the new one.
    Forms forms{move(false, {}), move(true, {}), move(false, Duration())};
    forms.front().has_new_rivals = true;
    return forms;
  }

 private:
  bool is_automatic() const {
    return scenario_.cluster || !find_server(scenario_, master_)->monitor.sentinels.empty();
  }

  FaultForm form(Duration promotes_after, std::function<Faults(const Placement&)> faults) const {
    const Phases race = stage_.parts.masters.size() > 1 ? kAfterRace : 0;
    return {.for_overlap = kBeforeAcquire | kWhileHolding | kBetweenJobs | race,
            .for_recovery = kBeforeAcquire | kInAcquire | kBeforeRelease,
            .faults = std::move(faults),
            .promotes_after = promotes_after};
  }

  // Adds the promotion that an operator makes, unless Sentinel or Redis Cluster does.
  Faults with_promotion(Faults faults, const model::Trigger& when) const {
    if (!is_automatic()) faults.push_back(on_process(model::Promote{}, replicas_.back(), when));
    return faults;
  }

  std::vector<Hosts> sides(const Placement& at, std::size_t kept) const {
    Hosts near = at.holders, far = at.rivals;
    near.push_back(master_);
    std::copy_n(replicas_.begin(), kept, std::back_inserter(near));
    for (const std::string& server : server_names(scenario_)) {
      if (std::ranges::count(near, server) == 0) far.push_back(server);
    }
    far.insert(far.end(), scenario_.sentinels.begin(), scenario_.sentinels.end());
    return {near, far};
  }

  const Stage& stage_;
  const model::Scenario& scenario_ = stage_.subject.scenario;
  std::string master_;
  Hosts replicas_;
};

}  // namespace

std::vector<FaultForm> forms_of(Row row, const Stage& stage) {
  switch (row) {
    case Row::no_fault:
    case Row::long_work:
      return {{servers, kGranted | kAfterRace, kGranted}};
    case Row::pause:
      return pauses();
    case Row::network_delay:
      return network_delays(stage);
    case Row::outage:
      return outages(stage);
    case Row::server_clock:
      return server_clocks(stage);
    case Row::client_clock:
      return client_clocks();
    case Row::client_crash:
      return {{holder, 0, kGranted | kAtCommands | kWhileWaiting, on_victim(model::Crash{})}};
    case Row::cancel:
      if (!worlds::can_cancel(stage.subject.scenario)) return {};
      return {{holder, kInAcquire | kGranted, kInAcquire | kGranted | kWhileWaiting,
               on_victim(model::Cancel{})}};
    case Row::dropped_reply:
      return {{holder, kAtCommands, kAtCommands | kWhileWaiting,
               on_links(stage, model::DropReply{.then_reset = true})}};
    case Row::minority_outage:
      return minority_outages(stage);
    case Row::restart:
      return restarts(stage, model::Restart{});
    case Row::power_loss:  // Like a restart, it is over before anyone can try to reconnect.
      return restarts(
          stage, model::Crash{.power_loss = true, .restart_after = std::chrono::microseconds(1)});
    case Row::eviction:
      return evictions(stage);
    case Row::failover:
      return Failovers(stage).dead_masters();
    case Row::split_brain:
      return Failovers(stage).splits(0);
    case Row::stale_replica:
      return Failovers(stage).splits(1);
    case Row::name_moves:
      return Failovers(stage).moving_names();
  }
  HOLDFAST_UNREACHABLE();
}

}  // namespace holdfast::suite
