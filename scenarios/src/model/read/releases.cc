#include "scenarios/src/model/read/releases.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <climits>

#include "scenarios/src/model/text/duration.h"

namespace holdfast::model {
namespace {

// The releases that share a major and a minor number.
struct Series {
  bool is_valkey;
  int major, minor;
  friend bool operator==(const Series&, const Series&) = default;
};
constexpr Series redis_series(int major, int minor) { return {false, major, minor}; }
constexpr Series valkey_series(int major, int minor) { return {true, major, minor}; }

// Add a series only after comparing it with the simulator, as sim/README.md describes. What then
// differs belongs in sim/redis/version.cc, or else in kDifferences.
constexpr std::array kKnownSeries{redis_series(6, 0),  redis_series(6, 2),  redis_series(7, 0),
                                  redis_series(7, 2),  redis_series(7, 4),  redis_series(8, 0),
                                  redis_series(8, 2),  redis_series(8, 4),  redis_series(8, 6),
                                  redis_series(8, 8),  redis_series(8, 10), redis_series(8, 12),
                                  valkey_series(7, 2), valkey_series(8, 0), valkey_series(8, 1),
                                  valkey_series(9, 0), valkey_series(9, 1), valkey_series(9, 2)};

// Successive series have differed in persistence, replication and elections. They have all kept
// the meaning of the commands on a running master.
constexpr Circumstances kOfUnknownSeries = kRestart | kFailover | kSlotMigration;

// Behaviour of a known series that can affect a lock, and that the simulator lacks. The numbers are
// those of the fixes in Redis's release notes.
struct Difference {
  Series series;
  int fixed_in = INT_MAX;  // The first patch without it.
  Circumstances touches;
  std::string_view what;
  std::optional<Persistence> only_with = {};
};
constexpr auto kDifferences = std::to_array<Difference>({
    {.series = redis_series(6, 0),
     .fixed_in = 15,  // #9194
     .touches = kAllRuns,
     .what = "runs EXEC although a watched key has expired"},
    {.series = redis_series(6, 0),  // #7948 and #9676
     .touches = kClusterFailover,
     .what = "fails over later than Redis 6.2, and keeps its clients paused after that"},
    {.series = redis_series(6, 2),
     .fixed_in = 5,  // #9194
     .touches = kAllRuns,
     .what = "runs EXEC although a watched key has expired"},
    {.series = redis_series(6, 2),
     .fixed_in = 8,  // #9676
     .touches = kClusterFailover,
     .what = "keeps its clients paused after a planned failover"},
    {.series = redis_series(7, 0),
     .fixed_in = 5,  // #11176 and #11263
     .touches = kClusterFailover | kSlotMigration,
     .what = "can crash in a planned failover or a slot migration"},
    {.series = redis_series(7, 0),
     .fixed_in = 11,  // #11004 and #11973
     .touches = kPowerLoss,
     .what = "can miss an fsync when it rewrites its AOF",
     .only_with = Persistence::aof_everysec},
    {.series = valkey_series(8, 0),
     .touches = kClusterFailover,
     .what = "repeats a Cluster's election later than Valkey 8.1"},
    {.series = valkey_series(9, 0),
     .touches = kClusterFailover,
     .what = "starts a Cluster's election later than Valkey 9.1"},
});

Series series_of(const Release& release) {
  Series series{release.is_valkey, release.major, release.minor.value_or(0)};
  for (const Series& known : kKnownSeries) {
    const bool has_major = known.is_valkey == series.is_valkey && known.major == series.major;
    if (has_major && !release.minor) series = known;
  }
  return series;
}

}  // namespace

std::optional<Release> read_release(const Value& value, Errors& errors) {
  static const RE2 redis(R"(([6-9])(?:\.(\d{1,2})(?:\.(\d+))?)?)"),
      valkey(R"(valkey-([7-9])(?:\.(\d+)(?:\.(\d+))?)?)");
  // --set turns 8.4 into a number.
  const std::string text = value.type == Value::Type::string ? value.text : to_json(value);

  Release release{.origin = value.origin};
  std::string minor, patch;
  release.is_valkey = RE2::FullMatch(text, valkey, &release.major, &minor, &patch);
  const bool is_release =
      release.is_valkey || RE2::FullMatch(text, redis, &release.major, &minor, &patch);
  if (!minor.empty()) release.minor = parse_number<int>(minor).value_or(INT_MAX);
  release.patch = parse_number<int>(patch);

  // Valkey began as a copy of Redis 7.2.
  const bool predates_valkey = release.major == 7 && release.minor.value_or(2) < 2;
  if (is_release && !(release.is_valkey && predates_valkey)) {
    release.text = (release.is_valkey ? "Valkey " : "Redis ") + text.substr(text.find('-') + 1);
    return release;
  }
  errors.add(
      value.origin,
      R"("version" must be Redis 6.0 to 9.x or Valkey 7.2 to 9.x, as in "8.4" or "valkey-9", )"
      R"(not "{}")",
      text);
  return std::nullopt;
}

std::string note_on_release(const Release& release) {
  if (series_of(release) == redis_series(6, 0)) {
    return "note: Redis 6.0 is simulated as Redis 6.2, without the commands and options that 6.2 "
           "added";
  }
  return series_of(release) == valkey_series(7, 2)
             ? "note: Valkey 7.2 is simulated as Redis 7.2, from which it was forked"
             : "";
}

std::string newest_release(bool is_valkey) {
  std::string newest;
  for (const Series& one : kKnownSeries) {
    if (one.is_valkey != is_valkey) continue;
    newest = fmt::format("{}{}.{}", is_valkey ? "valkey-" : "", one.major, one.minor);
  }
  return newest;
}

std::string take_image_release(const ImageRelease& image, Value& server, Errors& errors) {
  Value* const own = server.find("version");
  if (image.version.empty()) {
    if (own != nullptr) return "";
    errors.add(image.origin,
               R"(this service's image does not tell its release; give the server a "version")");
    return "";
  }

  const Value version{
      .type = Value::Type::string, .text = image.version, .members = {}, .origin = image.origin};
  const auto found = read_release(version, errors);
  if (own == nullptr) {
    server.members.push_back({"version", image.origin, version});
    if (!found || (found->minor && !image.is_assumed)) return "";
    const Series series = series_of(*found);
    return fmt::format("{} {}.{}", series.is_valkey ? "Valkey" : "Redis", series.major,
                       series.minor);
  }
  const auto declared = read_release(*own, errors);
  if (!found || !declared) return "";

  const auto differ = [](std::optional<int> a, std::optional<int> b) { return a && b && a != b; };
  const bool has_other_number = found->major != declared->major ||
                                differ(found->minor, declared->minor) ||
                                differ(found->patch, declared->patch);
  if (found->is_valkey != declared->is_valkey || (has_other_number && !image.is_assumed)) {
    errors.add(own->origin,
               R"("version" contradicts the image, which has {} ({}:{}); remove the key)",
               found->text, image.origin.file, image.origin.line);
  } else if (!image.is_assumed && found->text.size() > declared->text.size()) {
    *own = version;
  }
  return "";
}

void apply_release(const Release& release, ServerSpec& server, std::vector<ModelGap>& gaps) {
  const Series series = series_of(release);
  const int patch = release.patch.value_or(INT_MAX - 1);
  server.version = version_family(series.is_valkey, series.major, series.minor);
  if (series == redis_series(6, 0)) {
    server.early = patch < 17 ? sim::EarlyRelease::redis_6_0_16 : sim::EarlyRelease::redis_6_0;
  }
  if (series == redis_series(6, 2) && patch < 7) server.early = sim::EarlyRelease::redis_6_2_6;
  if (series == redis_series(7, 4)) server.early = sim::EarlyRelease::redis_7_4;
  if (series == valkey_series(8, 0)) server.early = sim::EarlyRelease::valkey_8_0;
  if (series.is_valkey && std::pair(series.major, series.minor) >= std::pair(9, 2)) {
    server.early = sim::EarlyRelease::valkey_9_2;
  }

  const auto add = [&](Circumstances touches, std::string reason, std::string advice) {
    gaps.push_back({.touches = touches,
                    .origin = release.origin,
                    .reason = std::move(reason),
                    .advice = std::move(advice),
                    .is_of_release = true});
  };
  if (std::ranges::count(kKnownSeries, series) == 0) {
    add(kOfUnknownSeries, "Holdfast does not know " + release.text,
        R"(upgrade Holdfast, or set "version" to a known release that behaves like yours)");
  }
  for (const Difference& one : kDifferences) {
    const bool has_setting = one.only_with.value_or(server.persistence) == server.persistence;
    if (one.series != series || patch >= one.fixed_in || !has_setting) continue;
    add(one.touches, fmt::format("{} {}, which is not simulated", release.text, one.what),
        R"(upgrade the server, and its "version")");
  }
}

}  // namespace holdfast::model
