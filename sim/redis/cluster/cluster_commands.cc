// The CLUSTER, READONLY, READWRITE and ASKING commands. They fail on a standalone server.
#include <algorithm>
#include <string>

#include "sim/redis/cluster/cluster.h"
#include "sim/redis/cluster/cluster_description.h"
#include "sim/redis/commands/command.h"
#include "sim/redis/server/instance.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

void info_of_cluster(Execution& run, Cluster& cluster) {
  run.bulk(describe_state(cluster));
  run.reply.type = Reply::Type::verbatim;
}

void nodes(Execution& run, Cluster& cluster) {
  run.bulk(describe_nodes(cluster));
  run.reply.type = Reply::Type::verbatim;
}

void slots(Execution& run, Cluster& cluster) { run.reply = describe_slots(cluster); }

void shards(Execution& run, Cluster& cluster) { run.reply = describe_shards(cluster); }

void myid(Execution& run, Cluster& cluster) { run.bulk(cluster.map().own().id); }

void keyslot(Execution& run, Cluster&) { run.number(slot_of(run[2])); }

Slot read_slot(Execution& run, std::size_t index, std::string_view error) {
  return static_cast<Slot>(run.integer_between(index, 0, kSlots - 1, error));
}
constexpr std::string_view kBadSlot = "ERR Invalid or out of range slot";

template <class Visitor>
void each_key_of(Execution& run, Slot slot, Visitor visit) {
  run.data.run_due_expiry_cycles();
  run.data.databases()[0].each([&](const Entry& entry) {
    if (slot_of(entry.name) == slot) visit(entry);
  });
}

std::int64_t keys_of(Execution& run, Slot slot) {
  std::int64_t count = 0;
  each_key_of(run, slot, [&count](const Entry&) { ++count; });
  return count;
}

void countkeysinslot(Execution& run, Cluster&) {
  run.integer(2);  // An argument that is not a number gets the generic error.
  const Slot slot = read_slot(run, 2, "ERR Invalid slot");
  run.number(keys_of(run, slot));
}

void getkeysinslot(Execution& run, Cluster&) {
  constexpr std::string_view kError = "ERR Invalid slot or number of keys";
  const std::int64_t limit = run.integer(3);
  const Slot slot = read_slot(run, 2, kError);
  if (limit < 0) return run.error(kError);
  run.array();
  each_key_of(run, slot, [&](const Entry& entry) {
    if (static_cast<std::int64_t>(run.reply.elements.size()) < limit) run.element(entry.name);
  });
}

void assign_slots(Execution& run, Cluster& cluster, bool add) {
  std::vector<Slot> wanted;
  for (std::size_t i = 2; i < run.size(); ++i) {
    const Slot slot = read_slot(run, i, kBadSlot);
    const bool owned = cluster.map().owner(slot) != kNoMember;
    const std::string number = std::to_string(slot);
    if (owned && add) return run.error("ERR Slot " + number + " is already busy");
    if (!owned && !add) return run.error("ERR Slot " + number + " is already unassigned");
    if (std::find(wanted.begin(), wanted.end(), slot) != wanted.end()) {
      return run.error("ERR Slot " + number + " specified multiple times");
    }
    wanted.push_back(slot);
  }
  for (const Slot slot : wanted) cluster.set_owner(slot, add ? cluster.map().self() : kNoMember);
  run.ok();
}
void addslots(Execution& run, Cluster& cluster) { assign_slots(run, cluster, true); }
void delslots(Execution& run, Cluster& cluster) { assign_slots(run, cluster, false); }

// Looks up a node id argument. Throws CommandError if it is unknown.
MemberId member_at(Execution& run, Cluster& cluster, std::size_t index, std::string_view unknown) {
  const MemberId id = cluster.map().find(run[index]);
  if (id == kNoMember) throw CommandError(std::string(unknown) + std::string(run[index]));
  return id;
}
constexpr std::string_view kNodeNotKnown = "ERR I don't know about node ";
constexpr std::string_view kUnknownNode = "ERR Unknown node ";

// Looks up the node argument of CLUSTER SETSLOT.
MemberId target_master(Execution& run, Cluster& cluster, std::string_view unknown) {
  const MemberId id = member_at(run, cluster, 4, unknown);
  if (cluster.map()[id].is_master()) return id;
  throw CommandError("ERR Target node is not a master");
}

void start_migrating(Execution& run, Cluster& cluster, Slot slot) {
  ClusterMap& map = cluster.map();
  if (map.owner(slot) != map.self()) {
    return run.error("ERR I'm not the owner of hash slot " + std::to_string(slot));
  }
  map.migrate(slot, target_master(run, cluster, kNodeNotKnown));
  run.ok();
}

void start_importing(Execution& run, Cluster& cluster, Slot slot) {
  ClusterMap& map = cluster.map();
  if (map.owner(slot) == map.self()) {
    return run.error("ERR I'm already the owner of hash slot " + std::to_string(slot));
  }
  map.import(slot, target_master(run, cluster, kNodeNotKnown));
  run.ok();
}

void assign_to_node(Execution& run, Cluster& cluster, Slot slot) {
  ClusterMap& map = cluster.map();
  const MemberId to = target_master(run, cluster, kUnknownNode);
  const bool gives_away = map.owner(slot) == map.self() && to != map.self();
  const std::int64_t keys = keys_of(run, slot);
  if (gives_away && keys > 0) {
    return run.error("ERR Can't assign hashslot " + std::to_string(slot) +
                     " to a different node while I still hold keys for this hash slot.");
  }
  if (keys == 0) map.migrate(slot, kNoMember);
  cluster.set_owner(slot, to);
  if (to == map.self() && map.imported_from(slot) != kNoMember) {
    cluster.bump_epoch();  // Make the other nodes accept the new owner.
    map.import(slot, kNoMember);
  }
  run.ok();
}

void apply_setslot(Execution& run, Cluster& cluster) {
  ClusterMap& map = cluster.map();
  if (!map.own().is_master()) return run.error("ERR You can use SETSLOT only with masters.");
  const Slot slot = read_slot(run, 2, kBadSlot);
  if (run.size() == 5 && equals_lowercase(run[3], "migrating")) {
    return start_migrating(run, cluster, slot);
  }
  if (run.size() == 5 && equals_lowercase(run[3], "importing")) {
    return start_importing(run, cluster, slot);
  }
  if (run.size() == 5 && equals_lowercase(run[3], "node")) {
    return assign_to_node(run, cluster, slot);
  }
  if (run.size() != 4 || !equals_lowercase(run[3], "stable")) {
    return run.error("ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP");
  }
  map.migrate(slot, kNoMember);
  map.import(slot, kNoMember);
  run.ok();
}

void setslot(Execution& run, Cluster& cluster) {
  apply_setslot(run, cluster);
  if (!run.reply.is_error()) cluster.replicate_setslot(run.command);
}

void replicas(Execution& run, Cluster& cluster) {
  const MemberId master = member_at(run, cluster, 2, kUnknownNode);
  if (!cluster.map()[master].is_master()) {
    return run.error("ERR The specified node is not a master");
  }
  run.array();
  cluster.map().each_known([&](MemberId id) {
    if (cluster.map()[id].master == master) run.element(describe_member(cluster, id));
  });
}

void replicate(Execution& run, Cluster& cluster) {
  const ClusterMap& map = cluster.map();
  const MemberId master = member_at(run, cluster, 2, kUnknownNode);
  if (master == map.self()) return run.error("ERR Can't replicate myself");
  if (!map[master].is_master()) {
    return run.error("ERR I can only replicate a master, not a replica.");
  }
  if (map.own().is_master() && (map.own().slots > 0 || run.data.count_keys() > 0)) {
    return run.error("ERR To set a master the node must be empty and without assigned slots.");
  }
  cluster.follow_master(master);
  run.ok();
}

void failover(Execution& run, Cluster& cluster) {
  Cluster::Failover how = Cluster::Failover::lossless;
  if (run.size() == 3 && equals_lowercase(run[2], "force")) {
    how = Cluster::Failover::force;
  } else if (run.size() == 3 && equals_lowercase(run[2], "takeover")) {
    how = Cluster::Failover::takeover;
  } else if (run.size() != 2) {
    return run.syntax_error();
  }
  const ClusterMap& map = cluster.map();
  if (map.own().is_master()) {
    return run.error("ERR You should send CLUSTER FAILOVER to a replica");
  }
  const MemberId master = map.own().master;
  if (how == Cluster::Failover::lossless && (map[master].down || !cluster.is_linked(master))) {
    return run.error("ERR Master is down or failed, please use CLUSTER FAILOVER FORCE");
  }
  run.ok();
  cluster.begin_failover(how);
}

// Implements CLUSTER MEET. Only nodes in the initial layout can be added.
void meet(Execution& run, Cluster& cluster) {
  ClusterMap& map = cluster.map();
  for (std::size_t i = 0; i < map.size(); ++i) {
    const auto id = static_cast<MemberId>(i);
    if (map[id].host != run[2] || std::to_string(map[id].port) != run[3]) continue;
    cluster.meet(id);
    return run.ok();
  }
  run.error("ERR Invalid node address specified: " + std::string(run[2]) + ":" +
            std::string(run[3]));
}

void reset(Execution& run, Cluster& cluster) {
  if (run.size() == 3 && !equals_lowercase(run[2], "soft") && !equals_lowercase(run[2], "hard")) {
    return run.syntax_error();
  }
  if (run.size() > 3) return run.wrong_arity();
  if (cluster.map().own().is_master() && run.data.count_keys() > 0) {
    return run.error("ERR CLUSTER RESET can't be called with master nodes containing keys");
  }
  cluster.reset_membership();
  run.ok();
}

template <void (*Visitor)(Execution& run, Cluster& cluster)>
void on_node(Execution& run) {
  Cluster* const cluster = run.server.cluster();
  if (cluster == nullptr) return run.error("ERR This instance has cluster support disabled");
  Visitor(run, *cluster);
}

void readonly(Execution& run, Cluster&) {
  run.client().modes |= kReadOnlyClient;
  run.ok();
}

void readwrite(Execution& run, Cluster&) {
  run.client().modes &= ~kReadOnlyClient;
  run.ok();
}

void asking(Execution& run, Cluster&) {
  run.client().modes |= kAsking;
  run.ok();
}

constexpr std::uint32_t kClusterFlags = kLoading | kStale;
constexpr std::uint32_t kClusterAdminFlags = kAdmin | kStale;
constexpr CommandSpec kClusterCommands[] = {
    {"readonly", 1, kClusterFlags | kFast, 0, 0, 0, on_node<readonly>},
    {"readwrite", 1, kClusterFlags | kFast, 0, 0, 0, on_node<readwrite>},
    {"asking", 1, kFast, 0, 0, 0, on_node<asking>},
    {"cluster", -2, kContainer, 0, 0, 0, nullptr},
    {"cluster|info", 2, kStale, 0, 0, 0, on_node<info_of_cluster>},
    {"cluster|nodes", 2, kStale, 0, 0, 0, on_node<nodes>},
    {"cluster|slots", 2, kStale, 0, 0, 0, on_node<slots>},
    {"cluster|shards", 2, kStale | kSince70, 0, 0, 0, on_node<shards>},
    {"cluster|myid", 2, kStale, 0, 0, 0, on_node<myid>},
    {"cluster|keyslot", 3, kStale, 0, 0, 0, on_node<keyslot>},
    {"cluster|countkeysinslot", 3, kStale, 0, 0, 0, on_node<countkeysinslot>},
    {"cluster|getkeysinslot", 4, kStale, 0, 0, 0, on_node<getkeysinslot>},
    {"cluster|addslots", -3, kClusterAdminFlags, 0, 0, 0, on_node<addslots>},
    {"cluster|delslots", -3, kClusterAdminFlags, 0, 0, 0, on_node<delslots>},
    {"cluster|setslot", -4, kClusterAdminFlags, 0, 0, 0, on_node<setslot>},
    {"cluster|replicas", 3, kClusterAdminFlags, 0, 0, 0, on_node<replicas>},
    {"cluster|slaves", 3, kClusterAdminFlags, 0, 0, 0, on_node<replicas>},
    {"cluster|meet", -4, kClusterAdminFlags, 0, 0, 0, on_node<meet>},
    {"cluster|replicate", 3, kClusterAdminFlags, 0, 0, 0, on_node<replicate>},
    {"cluster|failover", -2, kClusterAdminFlags, 0, 0, 0, on_node<failover>},
    {"cluster|reset", -2, kClusterAdminFlags | kNoScript, 0, 0, 0, on_node<reset>},
};

}  // namespace

std::span<const CommandSpec> cluster_commands() { return kClusterCommands; }

}  // namespace holdfast::sim::redis
