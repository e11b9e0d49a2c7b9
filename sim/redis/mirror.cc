#include "sim/redis/mirror.h"

#include "sim/redis/server/instance.h"

namespace holdfast::sim {

Mirror::Mirror(RedisVersion version) {
  // A real server shows only the commands that it has, so the newest release serves for them all.
  const auto release =
      version == RedisVersion::valkey_9 ? EarlyRelease::valkey_9_2 : EarlyRelease::none;
  server_.reset({.name = "mirror", .version = version, .early = release}, Clock());
}

std::vector<Mirror::Access> Mirror::apply(int database, const Command& command, WallInstant now) {
  redis::Instance& instance = *server_.instance_;
  redis::Dataset& data = instance.data();
  const redis::CommandSpec* const spec = redis::find_command(command);
  if (spec == nullptr || !has_valid_arity(*spec, command.size())) return {};
  if (!redis::Databases::has(database)) return {};
  data.step_wall(now.time_since_epoch() - data.wall_now());
  change_ = Change::value;
  if ((spec->flags & (redis::kWrites | redis::kNoScript | redis::kBlocking)) == redis::kWrites) {
    instance.replay(command, database);
  }
  std::vector<Access> accesses;
  for_each_key(*spec, command, [&](std::string_view key) {
    const redis::Entry* const entry = data.databases()[database].find(key);
    // The mirror cannot tell when the real server expires a hash field, so it reports no change for
    // a hash with field TTLs. The caller then notices that the server's notifications disagree.
    const bool changed = entry != nullptr && entry->changed_by == data.command() &&
                         entry->value.field_deadlines.size() == 0;
    accesses.push_back({std::string(key), changed ? change_ : Change::none});
  });
  return accesses;
}

std::optional<Mirror::Content> Mirror::find(int database, std::string_view key) const {
  if (!redis::Databases::has(database)) return std::nullopt;
  const redis::Entry* const entry = server_.instance_->data().databases()[database].find(key);
  if (entry == nullptr || !entry->present()) return std::nullopt;
  return Content{entry->value.members(), entry->deadline_ms};
}

}  // namespace holdfast::sim
