// Processes INFO replies, like sentinelRefreshInstanceInfo(): finds replicas and corrects roles.
#include <algorithm>
#include <string>

#include "sim/redis/sentinel/sentinel.h"
#include "sim/redis/text/integer_text.h"
#include "sim/redis/text/take_field.h"

namespace holdfast::sim::redis {

namespace {

constexpr WallMs kRoleChangeWait = 8000;  // Leaves time for a newer configuration to arrive.
constexpr WallMs kMaxInfoAge = 20'000;

// Returns field `name` of a list such as "ip=n2,port=6379,state=online".
std::string_view part(std::string_view value, std::string_view name) {
  while (!value.empty()) {
    std::string_view pair = take_field(value, ",");
    if (take_field(pair, "=") == name) return pair;
  }
  return {};
}

bool names_replica(std::string_view name) {
  return name.starts_with("slave") && name.size() > 5 && name[5] >= '0' && name[5] <= '9';
}

std::int64_t number(std::string_view text) { return parse_integer(text).value_or(0); }

}  // namespace

void Sentinel::process_info(Monitored& instance, std::string_view text) {
  instance.master_link_down = 0;
  bool is_master = instance.reports_master;
  NodeAddress reported_master = instance.reported_master;
  while (!text.empty()) {
    std::string_view value = take_field(text, "\r\n");
    const std::string_view name = take_field(value, ":");
    if (name == "run_id" && instance.run_id != value) {
      if (!instance.run_id.empty()) note_reboot(instance);
      instance.run_id = value;
    } else if (names_replica(name) && instance.is_master()) {
      NodeAddress address{std::string(part(value, "ip")),
                          static_cast<std::uint16_t>(number(part(value, "port")))};
      add_replica(instance.set, std::move(address));
    } else if (name == "master_link_down_since_seconds") {
      instance.master_link_down = number(value) * 1000;
    } else if (name == "role") {
      is_master = value == "master";
    } else if (name == "master_host") {
      reported_master.host = value;
    } else if (name == "master_port") {
      reported_master.port = static_cast<std::uint16_t>(number(value));
    } else if (name == "master_link_status") {
      instance.master_link_up = value == "up";
    } else if (name == "slave_priority") {
      instance.priority = number(value);
    } else if (name == "slave_repl_offset") {
      instance.offset = number(value);
    }
  }
  instance.refreshed = now();
  if (!is_master && reported_master != instance.reported_master) {
    instance.reported_master = std::move(reported_master);
    instance.reported_master_changed = now();
  }
  note_role(instance, is_master);

  if (tilted_ || !instance.is_replica()) return;
  if (instance.reports_master) return replica_became_master(instance);
  check_reported_master(instance);
  check_reconfiguration(instance);
}

void Sentinel::note_reboot(Monitored& instance) {
  emit("+reboot", instance);
  if (!instance.is_master() || instance.set.reboot_down_after() == 0) return;
  instance.flags |= kRebooted;
  instance.rebooted_at = now();
}

void Sentinel::add_replica(MasterSet& set, NodeAddress address) {
  if (std::ranges::count(set.replicas, address, &Monitored::address) > 0) return;
  // Redis visits the replicas in the order of a randomly keyed hash table.
  const auto place = static_cast<std::ptrdiff_t>(random_.below(set.replicas.size() + 1));
  const auto added = set.replicas.insert(
      set.replicas.begin() + place,
      std::make_unique<Monitored>(*this, set, MonitoredKind::replica, std::move(address), now()));
  emit("+slave", **added);
}

void Sentinel::note_role(Monitored& instance, bool is_master) {
  if (is_master == instance.reports_master) return;
  instance.reports_master = is_master;
  instance.role_reported = now();
  if (!is_master) instance.reported_master_changed = now();
  const bool expected = is_master == instance.is_master();
  emit(expected ? "+role-change" : "-role-change", instance,
       is_master ? " new reported role is master" : " new reported role is slave");
}

void Sentinel::replica_became_master(Monitored& instance) {
  MasterSet& set = instance.set;
  if (instance.is(kPromoted) && set.master.is(kFailingOver) &&
      set.failover == FailoverState::wait_promotion) {
    set.config_epoch = set.failover_epoch;
    enter(set, FailoverState::reconfigure_replicas);
    emit("+promoted-slave", instance);
    emit("+failover-state-reconf-slaves", set.master);
    force_hello_update(set);
    return announce_master(set);
  }
  // An old master has returned, or a replica was promoted manually. Demote it after a delay.
  if (instance.is(kPromoted) || !looks_sane(set.master)) return;
  if (!has_been_up_for(instance, kRoleChangeWait)) return;
  if (now() - instance.role_reported <= kRoleChangeWait) return;
  send_replica_of(instance, &set.master.address);
  emit("+convert-to-slave", instance);
}

void Sentinel::check_reported_master(Monitored& instance) {
  const MasterSet& set = instance.set;
  if (instance.reported_master == set.master.address || !looks_sane(set.master)) return;
  if (!has_been_up_for(instance, set.failover_timeout())) return;
  if (now() - instance.reported_master_changed <= set.failover_timeout()) return;
  send_replica_of(instance, &set.master.address);
  emit("+fix-slave-config", instance);
}

void Sentinel::check_reconfiguration(Monitored& instance) {
  const MasterSet& set = instance.set;
  if (instance.is(kReconfigureSent) && set.promoted != nullptr &&
      instance.reported_master == set.promoted->address) {
    instance.flags ^= kReconfigureSent | kReconfiguring;
    emit("+slave-reconf-inprog", instance);
  }
  if (instance.is(kReconfiguring) && instance.master_link_up) {
    instance.flags ^= kReconfiguring | kReconfigured;
    emit("+slave-reconf-done", instance);
  }
}

bool Sentinel::looks_sane(const Monitored& master) const {
  return master.reports_master && !master.is(kSubjectivelyDown | kObjectivelyDown) &&
         now() - master.refreshed < kMaxInfoAge;
}

bool Sentinel::has_been_up_for(const Monitored& instance, WallMs time) const {
  const WallMs down = std::max(instance.subjectively_down_since, instance.objectively_down_since);
  return down == 0 || now() - down > time;
}

}  // namespace holdfast::sim::redis
