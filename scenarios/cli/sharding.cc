#include "scenarios/cli/sharding.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <filesystem>
#include <map>
#include <stdexcept>

#include "scenarios/cli/output_paths.h"
#include "scenarios/cli/parse_arguments.h"
#include "scenarios/format/duration.h"
#include "scenarios/format/file_text.h"

namespace holdfast::cli {

namespace {

constexpr std::uint64_t kMaxShards = 10'000;

// The contents of shard-K-of-N.json. The file also has a "checksum" of these members.
struct ShardFile {
  std::uint64_t holdfast_shard = 0;  // K.
  std::uint64_t of = 0;              // N.
  Arguments command;
  std::size_t program = 0;  // A hash of the executable.
  std::size_t inputs = 0;   // A hash of the scenarios and the files that they include.
  nlohmann::json result;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(ShardFile, holdfast_shard, of, command, program, inputs, result)

// The hashes need not be portable, because only the same executable compares them.
std::size_t hash_of(const std::string& text) { return std::hash<std::string>()(text); }

std::size_t program_hash() {
  static const std::size_t hash =
      hash_of(scenario::read_text_file("/proc/self/exe").value_or(HOLDFAST_VERSION));
  return hash;
}

std::size_t inputs_hash(std::span<const scenario::Scenario> inputs) {
  std::string all;
  for (const scenario::Scenario& input : inputs) {
    all += input.text + '\0';
    for (const auto& file : input.included_files)
      all += scenario::read_text_file(file).value_or("") + '\0';
  }
  return hash_of(all);
}

// Writes under a temporary name first, so that a killed job leaves no partial shard file.
void save_shard(const ShardFile& shard, const std::string& folder) {
  nlohmann::json json = shard;
  json["checksum"] = hash_of(json.dump());
  const std::string path =
      fmt::format("{}/shard-{}-of-{}.json", folder, shard.holdfast_shard, shard.of);
  const std::string temporary = fmt::format("{}.{}.tmp", path, getpid());
  exit_on_error(write_file(temporary, json.dump() + '\n'));
  std::filesystem::rename(temporary, path);
  fmt::print("shard {} of {}: {}\n", shard.holdfast_shard, shard.of, path);
}

// Returns nullopt if the file is unreadable, truncated or modified.
std::optional<ShardFile> load_shard(const std::string& path) {
  try {
    auto json = nlohmann::json::parse(scenario::read_text_file(path).value_or(""));
    const std::size_t checksum = json.at("checksum");
    json.erase("checksum");
    if (checksum != hash_of(json.dump())) return std::nullopt;
    return json.get<ShardFile>();
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

// Returns why two shards do not belong together, or "".
std::string shard_mismatch(const ShardFile& a, const ShardFile& b) {
  if (a.of != b.of) return fmt::format("the shard counts differ ({} and {})", a.of, b.of);
  if (a.command != b.command) {
    return fmt::format("the commands differ ('{}' and '{}')", fmt::join(a.command, " "),
                       fmt::join(b.command, " "));
  }
  return a.inputs == b.inputs ? "" : "the input files differ";
}

struct ShardSet {
  std::map<std::uint64_t, std::pair<std::string, ShardFile>> by_number;  // With their paths.

  // Adds a file, or returns why it does not fit.
  std::string add(const std::string& path) {
    auto shard = load_shard(path);
    if (!shard) return "is incomplete or damaged; rerun this shard";
    if (shard->program != program_hash()) {
      return "was written by a different build of holdfast; use one executable for all steps";
    }
    if (!by_number.empty()) {
      const auto& [first_path, first] = by_number.begin()->second;
      const std::string why = shard_mismatch(*shard, first);
      if (!why.empty())
        return fmt::format("does not match {}: {}; rerun or remove one", first_path, why);
    }
    const std::uint64_t number = shard->holdfast_shard;
    const auto [entry, added] = by_number.try_emplace(number, path, std::move(*shard));
    return added ? "" : fmt::format("is a duplicate of {}; remove one", entry->second.first);
  }
};

}  // namespace

Sharding Sharding::from_arguments(const std::string& command, const Arguments& arguments) {
  po::options_description per_machine;
  for (const char* name : {"shard", "jobs", "out"})
    per_machine.add_options()(name, po::value<std::string>());
  Sharding sharding;
  po::variables_map values;
  try {
    const auto parsed =
        po::command_line_parser(arguments).options(per_machine).allow_unregistered().run();
    po::store(parsed, values);
    sharding.command_ = po::collect_unrecognized(parsed.options, po::include_positional);
  } catch (const po::error&) {
    return sharding;  // The command's own parser reports the error.
  }
  sharding.command_.insert(sharding.command_.begin(), command);
  if (!values.contains("shard")) return sharding;
  const std::string_view text = values["shard"].as<std::string>();
  const std::size_t slash = text.find('/');
  const auto number = scenario::parse_number<std::uint64_t>(text.substr(0, slash)).value_or(0);
  const auto count = scenario::parse_number<std::uint64_t>(text.substr(slash + 1)).value_or(0);
  if (slash == text.npos || number == 0 || number > count || count > kMaxShards) {
    bad_input(fmt::format("--shard {}: expected K/N with 1 <= K <= N <= {}, such as 2/4", text,
                          kMaxShards));
  }
  sharding.shard_ = Shard{number - 1, count};
  return sharding;
}

Sharding Sharding::from_folders(const std::vector<std::string>& folders) {
  ShardSet shards;
  bool failed = false;
  const auto fail = [&failed](const std::string& text) { failed = print_error("merge: " + text); };
  if (folders.empty()) fail("expected the --out folders of the shards");
  for (const std::string& folder : folders) {
    auto files = scenario::json_files(folder);
    std::erase_if(files,
                  [](const auto& file) { return !scenario::stem(file).starts_with("shard-"); });
    if (files.empty()) fail(folder + " has no shard-K-of-N.json; run its shards first");
    for (const std::string& file : files) {
      const std::string problem = shards.add(file);
      if (!problem.empty()) fail(fmt::format("{} {}", file, problem));
    }
  }
  if (failed) throw Exit{kBadInput};
  const ShardFile& first = shards.by_number.begin()->second.second;
  Sharding sharding;
  sharding.command_ = first.command;
  sharding.saved_inputs_ = first.inputs;
  std::vector<std::uint64_t> missing;
  for (std::uint64_t number = 1; number <= first.of; ++number) {
    if (!shards.by_number.contains(number)) missing.push_back(number);
  }
  for (auto& entry : shards.by_number)
    sharding.partials_.push_back(std::move(entry.second.second.result));
  if (missing.empty()) return sharding;
  bad_input(fmt::format("merge: missing shards: {0} (of {1}); run each with '{2} --shard K/{1}'",
                        fmt::join(missing, ","), first.of, fmt::join(first.command, " ")));
}

Sharding::Partials Sharding::collect(std::span<const scenario::Scenario> inputs,
                                     const std::string& out,
                                     const std::function<nlohmann::json(Shard)>& compute) const {
  if (!is_sharded()) return Partials(1, compute(Shard()));
  const std::size_t hash = inputs_hash(inputs);
  if (!shard_) {
    if (hash == saved_inputs_) return partials_;
    bad_input(
        "merge: the input files have changed since the shards ran; restore them or rerun the "
        "shards");
  }
  exit_on_error(check_folder_writable(out));
  const ShardFile file{shard_->index + 1, shard_->count, command_,
                       program_hash(),    hash,          compute(*shard_)};
  if (interrupted) throw Exit{kInterrupted};
  save_shard(file, out);
  throw Exit{kOk};
}

}  // namespace holdfast::cli
