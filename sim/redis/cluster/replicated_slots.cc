// What happens to an open slot migration when a master is replaced. Redis forgets the migration.
// Valkey replicates it, and lets both sides follow the failover.
#include <algorithm>

#include "sim/redis/cluster/cluster.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/integer_text.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

void Cluster::replicate_setslot(const Command& command) {
  if (!has_rules_of(ClusterRules::valkey_8) || server_.replication().online() == 0) return;
  Effect effect{Command{"CLUSTER"}, kAnyDatabase};
  for (std::size_t i = 1; i < command.size(); ++i) effect.command.add(command[i]);
  server_.replication().feed({&effect, 1});
}

std::vector<Command> Cluster::replicated_migrations() const {
  std::vector<Command> commands;
  if (!has_rules_of(ClusterRules::valkey_8)) return commands;
  const auto add = [&](const ClusterMap::Migrations& migrations, std::string_view state) {
    for (const auto& [slot, peer] : migrations) {
      commands.push_back({"CLUSTER", "SETSLOT", IntegerText(slot).view(), state, map_[peer].id});
    }
  };
  add(map_.migrating(), "MIGRATING");
  add(map_.importing(), "IMPORTING");
  return commands;
}

void Cluster::replay_setslot(const Command& command) {
  const auto slot = static_cast<Slot>(parse_integer(command[2]).value());
  const MemberId peer = command.size() > 4 ? map_.find(command[4]) : kNoMember;
  if (equals_lowercase(command[3], "migrating")) return map_.migrate(slot, peer);
  if (equals_lowercase(command[3], "importing")) return map_.import(slot, peer);

  // STABLE has no peer. NODE names the slot's new owner.
  map_.migrate(slot, kNoMember);
  if (peer == kNoMember || peer == map_.own().master) map_.import(slot, kNoMember);
  if (peer != kNoMember) set_owner(slot, peer);
}

bool Cluster::follow_claim(Slot slot, MemberId owner) {
  const MemberId source = map_.imported_from(slot);
  if (!has_rules_of(ClusterRules::valkey_8)) {
    if (source == kNoMember) map_.migrate(slot, kNoMember);
    return source == kNoMember;
  }

  if (!map_.share_shard(owner, map_.self())) map_.migrate(slot, kNoMember);
  if (source != kNoMember) map_.import(slot, map_.share_shard(owner, source) ? owner : kNoMember);
  return true;
}

void Cluster::follow_unclaimed(MemberId sender, const std::vector<SlotRange>& claimed) {
  if (!has_rules_of(ClusterRules::valkey_8)) return;
  const auto is_claimed = [&claimed](Slot slot) {
    return std::ranges::any_of(
        claimed, [slot](const SlotRange& one) { return one.first <= slot && slot <= one.last; });
  };

  // The sender has replaced the target of a migration.
  for (const auto& [slot, target] : ClusterMap::Migrations(map_.migrating())) {
    const bool is_replaced =
        !map_[target].is_master() || map_[target].config_epoch < map_[sender].config_epoch;
    if (!is_claimed(slot) && is_replaced && map_.share_shard(target, sender)) {
      map_.migrate(slot, sender);
    }
  }

  // The source has given the slot up, so the import is complete.
  for (const auto& [slot, source] : ClusterMap::Migrations(map_.importing())) {
    if (source != sender || is_claimed(slot) || !map_.own().is_master()) continue;
    map_.import(slot, kNoMember);
    set_owner(slot, map_.self());
    bump_epoch();
  }
}

}  // namespace holdfast::sim::redis
