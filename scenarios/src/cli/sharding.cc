#include "scenarios/src/cli/sharding.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>

#include <holdfast/version.h>

#include "reports/render/masked_json.h"
#include "reports/render/output_files.h"
#include "reports/render/secrets.h"
#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/text/duration.h"

namespace holdfast::cli {

HOLDFAST_SHARD_MEMBERS(ShardInput, path, size, hash)

namespace {

constexpr std::uint64_t kMaxShards = 10'000;
constexpr int kMaxShardDepth = 32;  // Real shards nest less than 10 levels deep.

// The options that a shard saves in its file, from which `holdfast merge` reads them.
constexpr std::array kSavedOptions = {"--brute-force", "--budget",     "--explain",    "--faults",
                                      "--property",    "--max-events", "--max-faults", "--seed",
                                      "--seeds",       "--set",        "--strict",     "--target",
                                      "--trace",       "--vary",       "--every-poll"};
// The options that apply only to the shard's own process. All others belong to `holdfast merge`.
constexpr std::array kLocalOptions = {"--allow-exec", "--jobs", "--out", "--shard", "--world"};

std::string option_name(const std::string& option) { return option.substr(0, option.find('=')); }

bool is_among(const std::string& option, const auto& names) {
  return std::ranges::count(names, option_name(option)) > 0;
}

// The contents of shard-K-of-N.json. The file also has a "checksum" of these members.
struct ShardFile {
  std::uint64_t holdfast_shard = 0;  // K.
  std::uint64_t of = 0;              // N.
  Arguments command;
  std::vector<ShardInput> scenarios;
  std::size_t program = 0;  // A hash of the executable.
  std::size_t inputs = 0;   // A hash of the scenarios and the files that they include.
  nlohmann::json result;
};
HOLDFAST_SHARD_MEMBERS(ShardFile, holdfast_shard, of, command, scenarios, program, inputs, result)

// The hashes need not be portable, because only the same executable compares them.
std::size_t hash_of(const std::string& text) { return std::hash<std::string>()(text); }

std::size_t program_hash() {
  static const std::size_t hash =
      hash_of(model::read_text_file("/proc/self/exe").value_or(HOLDFAST_VERSION));
  return hash;
}

// Reads the file only if it has the expected size, so that no device or endless file is read.
bool is_unchanged(const ShardInput& input) {
  std::error_code error;
  return input.size > 0 && std::filesystem::file_size(input.path, error) == input.size && !error &&
         hash_of(model::read_text_file(input.path).value_or("")) == input.hash;
}

// Parses K/N. Shard K gets every Nth run, starting with run K - 1.
engine::Share read_shard_option(std::string_view text) {
  const std::size_t slash = text.find('/');
  const auto number = model::parse_number<std::uint64_t>(text.substr(0, slash)).value_or(0);
  const auto count = model::parse_number<std::uint64_t>(text.substr(slash + 1)).value_or(0);
  if (slash == text.npos || number == 0 || number > count || count > kMaxShards) {
    bad_input(fmt::format("--shard {}: expected K/N with 1 <= K <= N <= {}, such as 2/4", text,
                          kMaxShards));
  }
  return {number - 1, count};
}

// Returns nullopt if the file is unreadable, truncated or modified.
std::optional<ShardFile> load_shard(const std::string& path) {
  try {
    // Drop deeply nested values, which would overflow the stack in dump(). The checksum then
    // rejects the file.
    const auto is_shallow = [](int depth, auto, const auto&) { return depth < kMaxShardDepth; };
    auto json = nlohmann::json::parse(model::read_text_file(path).value_or(""), is_shallow);
    const std::size_t checksum = json.at("checksum");
    json.erase("checksum");
    if (checksum != hash_of(json.dump())) return std::nullopt;
    if (model::is_exec_allowed()) json = nlohmann::json::parse(report::unmasked_json(json.dump()));

    auto shard = json.get<ShardFile>();
    const bool is_numbered =
        shard.holdfast_shard >= 1 && shard.holdfast_shard <= shard.of && shard.of <= kMaxShards;
    if (!is_numbered || shard.command.empty() || shard.scenarios.empty()) return std::nullopt;
    return shard;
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
  return a.scenarios == b.scenarios && a.inputs == b.inputs ? "" : "the input files differ";
}

std::string shard_path(const std::string& out, engine::Share share) {
  return fmt::format("{}/shard-{}-of-{}.json", out, share.first + 1, share.stride);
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
    for (const std::string& option : std::span(shard->command).subspan(1)) {
      if (!is_among(option, kSavedOptions)) {
        return fmt::format("has the argument '{}', which no shard may supply; rerun this shard",
                           option);
      }
      if (report::has_named_mask(option)) {
        return fmt::format(
            "has a masked variable in '{}'; set it and HOLDFAST_PASS_ENV as for the shards, and "
            "pass --allow-exec",
            option);
      }
    }

    if (!by_number.empty()) {
      const auto& [first_path, first] = by_number.begin()->second;
      const std::string why = shard_mismatch(*shard, first);
      if (!why.empty()) {
        return fmt::format("does not match {}: {}; rerun or remove one", first_path, why);
      }
    }

    const std::uint64_t number = shard->holdfast_shard;
    const auto [entry, added] = by_number.try_emplace(number, path, std::move(*shard));
    return added ? "" : fmt::format("is a duplicate of {}; remove one", entry->second.first);
  }
};

}  // namespace

void Sharding::take_output_folder(const std::string& command, const po::variables_map& values) {
  const std::string out = read_out(values);
  remove_old_copies(out, values);
  output_ = std::make_unique<FolderReservation>(command, out, values.contains("shard"));
  remove_old_reports(command, out);
  protect_other_files(command, out, values);
}

ParsedArguments Sharding::parse(const std::string& command, Arguments arguments,
                                const po::options_description& options,
                                Arguments (*expand)(const Arguments&)) {
  // A merge takes the options and the scenario files from the shards.
  if (is_merging()) {
    arguments.insert(arguments.end(), command_.begin() + 1, command_.end());
    ParsedArguments parsed = parse_arguments(command, arguments, options);
    take_output_folder(command, parsed.values);
    for (const ShardInput& input : scenarios_) {
      if (!is_unchanged(input)) reject_changed_inputs();
      parsed.positional.push_back(input.path);
    }
    return parsed;
  }

  ParsedArguments parsed = parse_arguments(command, arguments, options);
  take_output_folder(command, parsed.values);
  if (parsed.positional.empty() && command == "sweep") {
    bad_input("sweep needs one scenario; see holdfast sweep --help");
  }
  parsed.positional = expand(parsed.positional);
  if (!parsed.values.contains("shard")) return parsed;

  // A shard records the options and files that the merge will need.
  shard_ = read_shard_option(parsed.values["shard"].as<std::string>());
  if (const auto problem =
          report::check_replaceable(shard_path(read_out(parsed.values), *shard_))) {
    bad_input("--out: " + *problem);
  }
  command_ = {command};
  for (const std::string& option : parsed.options) {
    if (is_among(option, kSavedOptions)) {
      command_.push_back(option);
    } else if (option == "--fail-fast") {
      bad_input("a shard cannot know whether its bug is the first; remove --fail-fast");
    } else if (!is_among(option, kLocalOptions)) {
      bad_input(option_name(option) + " has no effect with --shard; pass it to holdfast merge");
    }
  }
  for (const std::string& path : parsed.positional) {
    if (!model::is_file(path)) bad_input(path + ": --shard needs a regular file");
    const std::string text = model::read_text_file(path).value_or("");
    scenarios_.push_back({path, text.size(), hash_of(text)});
  }
  return parsed;
}

Sharding Sharding::from_folders(const std::vector<std::string>& folders) {
  ShardSet shards;
  bool failed = false;
  const auto fail = [&failed](const std::string& text) { failed = print_error("merge: " + text); };
  if (folders.empty()) fail("expected the --out folders of the shards");

  for (const std::string& folder : folders) {
    auto files = model::json_files(folder);
    std::erase_if(files, [](const auto& file) { return !model::stem(file).starts_with("shard-"); });
    if (files.empty()) fail(folder + " has no shard-K-of-N.json; run its shards first");
    for (const std::string& file : files) {
      const std::string problem = shards.add(file);
      if (!problem.empty()) fail(fmt::format("{} {}", file, problem));
    }
  }
  if (failed) throw Exit{kBadInput};

  // All shards agree on the command and its inputs.
  const ShardFile& first = shards.by_number.begin()->second.second;
  Sharding sharding;
  sharding.command_ = first.command;
  sharding.scenarios_ = first.scenarios;
  sharding.saved_inputs_ = first.inputs;

  std::vector<std::uint64_t> missing;
  for (std::uint64_t number = 1; number <= first.of; ++number) {
    if (!shards.by_number.contains(number)) missing.push_back(number);
  }
  for (auto& entry : shards.by_number) {
    sharding.saved_results_.push_back(std::move(entry.second.second.result));
  }
  if (missing.empty()) return sharding;
  bad_input(fmt::format("merge: missing shards: {0} (of {1}); run each with --shard K/{1}",
                        fmt::join(missing, ","), first.of));
}

std::size_t Sharding::inputs_hash(std::span<const model::Scenario> inputs) {
  std::string all;
  for (const model::Scenario& input : inputs) {
    all += input.text + '\0';
    for (const auto& file : input.included_files) {
      all += model::read_text_file(file).value_or("") + '\0';
    }
    for (const model::ClientSpec& client : input.clients) {
      const model::DriverSpec* const driver = driver_of(input, client);
      if (driver == nullptr || driver->project.empty()) continue;
      all += nlohmann::json(external::describe(input, *driver).versions).dump();
    }
  }
  return hash_of(all);
}

void Sharding::reject_changed_inputs() {
  bad_input(
      "merge: the input files have changed since the shards ran; restore them or rerun the "
      "shards. If the shards tested your project's version of a library, pass --allow-exec");
}

void Sharding::save_and_exit(nlohmann::json results, std::size_t inputs,
                             const std::string& out) const {
  HOLDFAST_CHECK(shard_.has_value());
  if (interrupted) throw Exit{kInterrupted};

  const std::uint64_t number = shard_->first + 1, count = shard_->stride;
  const nlohmann::json plain =
      ShardFile{number, count, command_, scenarios_, program_hash(), inputs, std::move(results)};
  auto json = report::masked_json(plain);
  json["checksum"] = hash_of(json.dump());

  const std::string path = shard_path(out, *shard_);
  exit_on_error(report::check_replaceable(path));
  exit_on_error(report::write_file(path, json.dump() + '\n'));
  print(fmt::format("shard {} of {}: {}\n", number, count, path));
  throw Exit{kOk};
}

}  // namespace holdfast::cli
