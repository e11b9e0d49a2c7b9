#include "scenarios/src/faults/administrator.h"

#include <algorithm>
#include <vector>

#include "lockcore/src/redis/hash_slot.h"
#include "lockcore/src/redis/info_text.h"
#include "scenarios/src/faults/fault_recorder.h"

namespace holdfast::faults {

namespace {

// Returns the only master that accepts writes to the slot of `key`. Like redis-cli, gives up (with
// "") if the nodes disagree or the slot is already migrating.
std::string find_slot_owner(const Administrator& admin, const std::string& key) {
  const std::string open_slot = "[" + std::to_string(slot_of(key)) + "-";
  const Command empty_write = {"DEL", name_in_same_slot(key, ":unused")};
  std::vector<std::string> owners;
  for (const model::ServerSpec& server : admin.scenario.servers) {
    if (admin.call(server.name, {"CLUSTER", "NODES"}).text.find(open_slot) != std::string::npos) {
      return {};
    }
    if (!admin.call(server.name, empty_write).is_error()) owners.push_back(server.name);
  }
  return owners.size() == 1 ? owners[0] : std::string();
}

// Returns true if `node` is a Valkey server with a replica that a fault keeps from answering at
// once. Valkey applies CLUSTER SETSLOT only after all its replicas have acknowledged it.
bool awaits_replica(const Administrator& admin, const std::string& node) {
  if (!info_field(admin.call(node, {"INFO", "server"}).text, "valkey_version")) return false;
  return std::ranges::any_of(admin.scenario.servers, [&](const model::ServerSpec& other) {
    const model::FaultSpec link{.target = node, .peer = other.name};
    const bool is_delayed = admin.active.delay(link, model::Direction::to_server) > Duration() ||
                            admin.active.delay(link, model::Direction::to_client) > Duration();
    return first_master(admin.scenario, other.name) == first_master(admin.scenario, node) &&
           (admin.active.is_paused(other.name) || admin.active.partition(link).holds() ||
            is_delayed);
  });
}

// Returns the command that recreates a collection, without its key. Returns nil for other types.
constexpr std::string_view kReadCollection = R"(
local kind = redis.call('TYPE', KEYS[1]).ok
if kind == 'hash' then return {'HSET', unpack(redis.call('HGETALL', KEYS[1]))} end
if kind == 'set' then return {'SADD', unpack(redis.call('SMEMBERS', KEYS[1]))} end
if kind == 'list' then return {'RPUSH', unpack(redis.call('LRANGE', KEYS[1], 0, -1))} end
if kind ~= 'zset' then return nil end
local flat = redis.call('ZRANGE', KEYS[1], 0, -1, 'WITHSCORES')
for i = 1, #flat, 2 do flat[i], flat[i + 1] = flat[i + 1], flat[i] end
return {'ZADD', unpack(flat)})";

// Takes the TTL in milliseconds, followed by the result of kReadCollection.
constexpr std::string_view kWriteCollection = R"(
redis.call('DEL', KEYS[1])
redis.call(ARGV[2], KEYS[1], unpack(ARGV, 3))
return redis.call('PEXPIRE', KEYS[1], ARGV[1]))";

// Copies a key with its remaining TTL to the fault's target, unless the key has expired.
Reply copy_to_target(const Administrator& admin, const std::string& source,
                     const std::string& key) {
  const std::int64_t left = admin.call(source, {"PTTL", key}).integer;
  // Prefer plain writes to RESTORE: a live run follows keys through MONITOR, and cannot decode
  // every RESTORE payload.
  const bool is_string = admin.call(source, {"TYPE", key}).text == "string";
  Reply value = admin.call(source, {is_string ? "GET" : "DUMP", key});
  if (value.type != Reply::Type::bulk) return value;

  // Build the command that recreates the key on the target.
  const std::string ttl = std::to_string(left < 0 ? 0 : std::max<std::int64_t>(left, 1));
  Command copy = {"SET", key, value.text};
  if (left >= 0) copy.add("PX").add(ttl);
  if (!is_string) copy = {"RESTORE", key, ttl, value.text, "REPLACE"};
  // A key without a TTL may have per-field TTLs, which only RESTORE preserves.
  if (!is_string && left >= 0) {
    const Reply words = admin.call(source, {"EVAL", kReadCollection, "1", key});
    if (!words.elements.empty()) copy = {"EVAL", kWriteCollection, "1", key, ttl};
    for (const Reply& word : words.elements) copy.add(word.text);
  }

  admin.call(admin.fault.target, {"ASKING"});
  return admin.call(admin.fault.target, copy);
}

}  // namespace

Injection Administrator::inject(const model::Failover& failover) const {
  Command command = {scenario.cluster ? "CLUSTER" : "SENTINEL", "FAILOVER"};
  if (!scenario.cluster) command.add(failover.master);
  if (!failover.mode.empty()) command.add(failover.mode);
  const Reply reply = call(fault.target, command);
  if (reply.is_error()) return {Outcome::no_effect, fault.target + ": " + reply.text};
  return {Outcome::verified, fault.target + " started the failover"};
}

Injection Administrator::inject(const model::MigrateSlot& migration) const {
  const std::string& target = fault.target;
  const std::string slot = std::to_string(slot_of(migration.key));
  const std::string source = find_slot_owner(*this, migration.key);
  if (source.empty()) {
    return {Outcome::no_effect, "slot " + slot + " is unavailable or already migrating"};
  }
  if (active.partition({.target = source, .peer = target}).any()) {
    return {Outcome::no_effect, source + " cannot reach " + target};
  }
  if (awaits_replica(*this, source) || awaits_replica(*this, target)) {
    return {Outcome::no_effect, "Valkey opens no migration while a replica does not answer"};
  }

  // A target with a stale epoch would later lose the slot again, and delete its keys.
  const auto epoch = [this](const std::string& node) {
    return std::string(
        info_field(call(node, {"CLUSTER", "INFO"}).text, "cluster_current_epoch").value_or(""));
  };
  if (epoch(source) != epoch(target)) {
    return {Outcome::no_effect, source + " and " + target + " disagree about the cluster's epoch"};
  }

  // Let both nodes accept the migration.
  const auto id = [this](const std::string& node) { return call(node, {"CLUSTER", "MYID"}).text; };
  Reply reply = call(target, {"CLUSTER", "SETSLOT", slot, "IMPORTING", id(source)});
  const Command open_source = {"CLUSTER", "SETSLOT", slot, "MIGRATING", id(target)};
  if (!reply.is_error()) reply = call(source, open_source);
  // The source has accepted the target. Close the slot there again until the keys are moved, or the
  // source would redirect the commands below with ASK.
  call(source, {"CLUSTER", "SETSLOT", slot, "STABLE"});

  // Copy the keys. If that fails, they are still on the source.
  const Reply keys = call(source, {"CLUSTER", "GETKEYSINSLOT", slot, "1000000"});
  for (const Reply& key : keys.elements) {
    if (!reply.is_error()) reply = copy_to_target(*this, source, key.text);
  }
  if (reply.is_error()) {
    call(target, {"CLUSTER", "SETSLOT", slot, "STABLE"});
    return {Outcome::no_effect, "cannot migrate slot " + slot + ": " + reply.text};
  }

  // Remove the originals. The slot stays open for the fault's duration.
  recorder.slot_moved(migration.key, first_master(scenario, target), fault.target_node);
  for (const Reply& key : keys.elements) call(source, {"DEL", key.text});
  call(source, open_source);
  fault.duration ? recorder.began(fault) : heal(migration);
  return {Outcome::verified, "slot " + slot + " left " + source};
}

void Administrator::heal(const model::MigrateSlot& migration) const {
  const Command assign = {"CLUSTER", "SETSLOT", std::to_string(slot_of(migration.key)), "NODE",
                          call(fault.target, {"CLUSTER", "MYID"}).text};
  if (awaits_replica(*this, fault.target) || call(fault.target, assign).is_error()) return;
  for (const model::ServerSpec& server : scenario.servers) {
    if (!awaits_replica(*this, server.name)) call(server.name, assign);
  }
  if (fault.duration) recorder.ended(fault);
}

}  // namespace holdfast::faults
