// Divides the runs of `run`, `explore` or `sweep` among machines.
//
// A command first computes a partial result for its share of the runs, and then combines partial
// results and reports them. With --shard, it saves its partial result and exits. `holdfast merge`
// calls the same command again, which then receives the saved results instead of computing one.
//
// Anyone can forge a shard. It may therefore supply only options that name no program or path, and
// only scenario files whose contents its author already knows.
#pragma once

#include <cstdint>
#include <functional>
#include <nlohmann/json.hpp>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "scenarios/src/cli/parse_arguments.h"
#include "scenarios/src/model/model.h"

namespace holdfast::cli {

inline constexpr const char* kShardHelp = "K/N: do part K (1 to N) of the runs; see holdfast merge";

// The runs numbered index, index + count, index + 2 * count, and so on, counted from 0.
struct Shard {
  std::uint64_t index = 0;
  std::uint64_t count = 1;

  // Returns how many of the first `runs` runs belong to this shard. The result may be zero.
  std::uint64_t share_of(std::uint64_t runs) const {
    return runs / count + (index < runs % count ? 1 : 0);
  }
};

// Identifies a scenario file and its contents.
struct ShardInput {
  std::string path;
  std::uintmax_t size = 0;  // In bytes.
  std::size_t hash = 0;
  friend bool operator==(const ShardInput&, const ShardInput&) = default;
};

class Sharding {
 public:
  using Partials = std::vector<nlohmann::json>;

  // Reads the shard files in `folders`. Prints every problem and throws Exit unless the files
  // are one complete set.
  static Sharding from_folders(const std::vector<std::string>& folders);

  // Parses a command's arguments like parse_arguments(), reads --shard, and expands the positional
  // arguments with scenario_files(). During a merge, adds the options and files of the shards.
  ParsedArguments parse(const std::string& command, Arguments arguments,
                        const po::options_description& options);

  // Returns true with --shard and during a merge. The command must then reject options that make
  // its runs irreproducible, such as a time budget.
  bool is_sharded() const { return shard_ || !partials_.empty(); }

  // Returns the partial results to combine, in shard order:
  // - Without sharding, returns the result of `compute` for all runs.
  // - With --shard, saves the result of `compute` in the folder `out` and throws Exit.
  // - During a merge, returns the saved results, or throws Exit if `inputs` have changed.
  // Throws if the shard file cannot be written. An interrupted shard is not saved.
  Partials collect(std::span<const model::Scenario> inputs, const std::string& out,
                   const std::function<nlohmann::json(Shard)>& compute) const;

  const std::string& command_name() const { return command_.front(); }

 private:
  Arguments command_;  // The name, followed by the options that determine the results.
  std::vector<ShardInput> scenarios_;
  std::optional<Shard> shard_;
  Partials partials_;
  std::size_t saved_inputs_ = 0;  // The hash of the inputs from which `partials_` were computed.
};

}  // namespace holdfast::cli

// Stores an empty std::optional as null.
template <class T>
struct nlohmann::adl_serializer<std::optional<T>> {
  static void to_json(json& out, const std::optional<T>& value) {
    out = value ? json(*value) : json();
  }
  static void from_json(const json& in, std::optional<T>& value) {
    value = in.is_null() ? std::nullopt : std::optional<T>(in.get<T>());
  }
};
