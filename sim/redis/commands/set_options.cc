#include "sim/redis/commands/set_options.h"

#define XXH_INLINE_ALL  // Programs then need no further library.
#include <xxhash.h>

#include <cinttypes>
#include <cstdio>

#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

struct SetOptionSpec {
  std::string_view text;
  std::uint16_t flag;
  std::uint16_t excludes;  // The options that conflict with this one.
  bool takes_value;        // An expire time or a comparison value follows the option.
};

constexpr std::uint16_t kAllTtl = SetOptions::kTimes | SetOptions::kKeepTtl | SetOptions::kPersist;

constexpr std::uint16_t kConditions = SetOptions::kNx | SetOptions::kXx | SetOptions::kComparisons;

constexpr std::uint16_t other_conditions(std::uint16_t flag) {
  return static_cast<std::uint16_t>(kConditions & ~flag);
}

constexpr std::uint16_t other_ttl_options(std::uint16_t flag) {
  return static_cast<std::uint16_t>(kAllTtl & ~flag);
}

constexpr SetOptionSpec kSetOptionSpecs[] = {
    {"nx", SetOptions::kNx, other_conditions(SetOptions::kNx), false},
    {"xx", SetOptions::kXx, other_conditions(SetOptions::kXx), false},
    {"fnx", SetOptions::kFnx, SetOptions::kFxx, false},
    {"fxx", SetOptions::kFxx, SetOptions::kFnx, false},
    {"get", SetOptions::kGet, 0, false},
    {"keepttl", SetOptions::kKeepTtl, other_ttl_options(SetOptions::kKeepTtl), false},
    {"ifeq", SetOptions::kIfEq, kConditions, true},
    {"ifne", SetOptions::kIfNe, kConditions, true},
    {"ifdeq", SetOptions::kIfDigestEq, kConditions, true},
    {"ifdne", SetOptions::kIfDigestNe, kConditions, true},
    {"persist", SetOptions::kPersist, other_ttl_options(SetOptions::kPersist), false},
    {"ex", SetOptions::kEx, other_ttl_options(SetOptions::kEx), true},
    {"px", SetOptions::kPx, other_ttl_options(SetOptions::kPx), true},
    {"exat", SetOptions::kExat, other_ttl_options(SetOptions::kExat), true},
    {"pxat", SetOptions::kPxat, other_ttl_options(SetOptions::kPxat), true},
};

// Throws a syntax error if the server's version lacks one of the options.
void check_version(const ServerProcess& process, const SetOptions& options) {
  const auto require = [&](bool VersionTraits::* trait, std::string_view feature) {
    if (process.version().*trait) return;
    note_needed_version(feature, process, trait);
    throw CommandError(kSyntaxError);
  };
  if (options.is(SetOptions::kIfEq)) require(&VersionTraits::set_ifeq, "SET IFEQ");
  if (options.is(SetOptions::kIfNe)) require(&VersionTraits::set_ifne, "SET IFNE");
  if (options.is(SetOptions::kDigests)) require(&VersionTraits::compares_digests, "IFDEQ or IFDNE");
  if (options.is(SetOptions::kNx) && options.is(SetOptions::kGet)) {
    require(&VersionTraits::set_nx_get, "SET NX GET");
  }
}

const SetOptionSpec* find_set_option(std::string_view text) {
  for (const SetOptionSpec& option : kSetOptionSpecs) {
    if (equals_lowercase(text, option.text)) return &option;
  }
  return nullptr;
}

}  // namespace

SetOptions parse_options(const Execution& run, std::size_t first, std::size_t end,
                         unsigned accepted) {
  SetOptions options;
  for (std::size_t i = first; i < end; ++i) {
    const SetOptionSpec* option = find_set_option(run[i]);
    if (option == nullptr || options.is(option->excludes)) throw CommandError(kSyntaxError);
    if ((accepted & option->flag) == 0) throw CommandError(kSyntaxError);
    options.flags = static_cast<std::uint16_t>(options.flags | option->flag);
    if (!option->takes_value) continue;
    if (++i == end) throw CommandError(kSyntaxError);
    (options.is(kConditions & option->flag) ? options.comparison_index : options.ttl_index) = i;
  }
  check_version(run.process, options);
  return options;
}

std::string value_digest(std::string_view value) {
  char text[17];
  std::snprintf(text, sizeof(text), "%016" PRIx64, XXH3_64bits(value.data(), value.size()));
  return text;
}

bool meets_comparison(const Execution& run, const SetOptions& options, std::string_view value) {
  const std::string_view given = run[options.comparison_index];
  if (!options.is(SetOptions::kDigests)) return (value == given) == options.is(SetOptions::kIfEq);
  if (given.size() != 16) throw CommandError("ERR must be exactly 16 hexadecimal characters");
  return equals_lowercase(given, value_digest(value)) == options.is(SetOptions::kIfDigestEq);
}

std::int64_t expire_time(const Execution& run, const SetOptions& options, bool positive) {
  if (options.ttl_index == 0) return kNoDeadline;
  const bool seconds = options.is(SetOptions::kEx | SetOptions::kExat);
  const std::int64_t base = options.absolute() ? 0 : run.data.command_ms();
  return run.deadline_ms(options.ttl_index, base, seconds ? 1000 : 1, positive);
}

ExpireOptions parse_expire_options(const Execution& run, std::size_t begin, std::size_t end) {
  ExpireOptions options;
  for (std::size_t i = begin; i < end; ++i) {
    if (equals_lowercase(run[i], "nx")) {
      options.nx = true;
    } else if (equals_lowercase(run[i], "xx")) {
      options.xx = true;
    } else if (equals_lowercase(run[i], "gt")) {
      options.gt = true;
    } else if (equals_lowercase(run[i], "lt")) {
      options.lt = true;
    } else {
      throw CommandError("ERR Unsupported option " + std::string(truncate_argument(run[i])));
    }
  }
  if (options.nx && (options.xx || options.gt || options.lt)) {
    throw CommandError("ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if (options.gt && options.lt) {
    throw CommandError("ERR GT and LT options at the same time are not compatible");
  }
  return options;
}

}  // namespace holdfast::sim::redis
