// Decides which node must run a command. The checks follow Redis's getNodeByQuery().
#include <algorithm>
#include <array>
#include <utility>

#include "sim/redis/cluster/cluster.h"
#include "sim/redis/server/instance.h"

namespace holdfast::sim::redis {

// The command to route. EXEC is routed by the keys of all queued commands.
struct Cluster::RouteRequest {
  const Session& session;
  const CommandSpec& spec;
  const Command& command;

  bool is_exec() const { return (spec.flags & kExec) != 0; }
  template <class Visitor>
  void each_command(Visitor visit) const {
    if (!is_exec()) return visit(spec, command);
    if (!session.is(kInMulti) || !session.extras) return;
    for (const QueuedCommand& queued : session.extras->queue) visit(*queued.spec, queued.command);
  }
};

enum class Cluster::Route : std::uint8_t {
  here,
  moved,
  ask,
  try_again,
  cross_slot,
  down,
  not_served,
};

namespace {

constexpr std::array<std::string_view, 5> kCodes = {"MOVED ", "ASK ", "TRYAGAIN ", "CROSSSLOT ",
                                                    "CLUSTERDOWN "};

bool uses_shard_channels(const CommandSpec& spec) {
  return (spec.flags & kPubSub) != 0;  // Only sharded pub/sub commands declare keys.
}

struct Keys {
  std::size_t named = 0;
  bool several = false;
  bool cross = false;
  bool writes = false;
  bool channels = false;
  Slot slot = 0;
  std::size_t present = 0;
  std::size_t missing = 0;
};

bool is_present(Dataset& data, std::string_view key) {
  const Entry* entry = data.databases()[0].find(key);
  if (entry == nullptr || !entry->present()) return false;
  return entry->deadline_ms == kNoDeadline || data.wall_ms() <= entry->deadline_ms;
}

}  // namespace

bool is_redirection(std::string_view error) {
  return std::ranges::any_of(kCodes,
                             [&](std::string_view code) { return error.starts_with(code); });
}

Cluster::Route Cluster::route(const RouteRequest& request, MemberId& where, Slot& slot) {
  Keys keys;
  std::string_view first;
  request.each_command([&](const CommandSpec& spec, const Command& command) {
    keys.writes = keys.writes || (spec.flags & kWrites) != 0;
    keys.channels = keys.channels || uses_shard_channels(spec);
    for_each_key(spec, command, [&](std::string_view key) {
      const Slot key_slot = slot_of(key);
      if (keys.named++ == 0) {
        keys.slot = key_slot;
        first = key;
      }
      keys.cross = keys.cross || key_slot != keys.slot;
      keys.several = keys.several || key != first;
      is_present(server_.data(), key) ? ++keys.present : ++keys.missing;
    });
  });
  where = map_.self();
  if (keys.named == 0) return Route::here;
  slot = keys.slot;
  const MemberId owner = map_.owner(slot);
  if (owner == kNoMember) return Route::not_served;
  if (keys.cross) return Route::cross_slot;
  if (!ok_) return Route::down;
  const MemberId target = owner == map_.self() ? map_.migrates_to(slot) : kNoMember;
  if (target != kNoMember && keys.missing > 0 && !keys.channels) {
    if (keys.present > 0) return Route::try_again;
    where = target;
    return Route::ask;
  }
  const bool imports = map_.own().is_master() && map_.imported_from(slot) != kNoMember;
  if (imports && request.session.is(kAsking)) {
    return keys.several && keys.missing > 0 ? Route::try_again : Route::here;
  }
  const bool reads_here = (request.session.is(kReadOnlyClient) && !keys.writes) || keys.channels;
  if (reads_here && !map_.own().is_master() && map_.own().master == owner) return Route::here;
  where = owner;
  return owner == map_.self() ? Route::here : Route::moved;
}

std::string Cluster::redirection(const Session& session, const CommandSpec& spec,
                                 const Command& command) {
  MemberId where = kNoMember;
  Slot slot = 0;
  const auto to = [&](std::string_view code) {
    return std::string(code) + std::to_string(slot) + " " + map_[where].address();
  };
  switch (route({session, spec, command}, where, slot)) {
    case Route::here:
      return {};
    case Route::moved:
      return to("MOVED ");
    case Route::ask:
      return to("ASK ");
    case Route::try_again:
      return "TRYAGAIN Multiple keys request during rehashing of slot";
    case Route::cross_slot:
      return "CROSSSLOT Keys in request don't hash to the same slot";
    case Route::down:
      return "CLUSTERDOWN The cluster is down";
    case Route::not_served:
      return "CLUSTERDOWN Hash slot not served";
  }
  return {};
}

// Returns true if a "#!lua" script without allow-cross-slot-keys accesses a second slot.
bool Cluster::script_crosses_slots(Slot slot) {
  const std::uint32_t flags = server_.scripts().flags();
  if (slot == kNoSlot || (flags & kHasShebang) == 0 || (flags & kAllowsCrossSlot) != 0) {
    return false;
  }
  const std::uint32_t command = server_.data().command();
  if (std::exchange(script_command_, command) != command) script_slot_ = slot;
  return slot != script_slot_;
}

// Routes a redis.call() like a client command, but returns the scripting form of each error.
std::string_view Cluster::script_rejection(const Session& session, const CommandSpec& spec,
                                           const Command& command) {
  MemberId where = kNoMember;
  Slot slot = kNoSlot;
  switch (route({session, spec, command}, where, slot)) {
    case Route::here:
      if (!script_crosses_slots(slot)) return {};
      return "ERR Script attempted to access keys that do not hash to the same slot";
    case Route::down:
      return "ERR Script attempted to execute a command while the cluster is down";
    default:
      return "ERR Script attempted to access a non local key in a cluster node";
  }
}

void Cluster::command_finished(Session& session) {
  const bool asked_now = session.last_command != nullptr && session.last_command->name == "asking";
  if (!asked_now && !session.is(kInMulti)) session.modes &= ~kAsking;
}

}  // namespace holdfast::sim::redis
