#include "scenarios/src/model/read/config_yaml.h"

#include <fmt/ranges.h>
#include <re2/re2.h>

#include <algorithm>
#include <ranges>

#include "scenarios/src/model/files/yaml_text.h"
#include "scenarios/src/model/read/config_compose.h"

namespace holdfast::model {
namespace {

struct YamlPointer {
  std::string file, path;  // `path` is empty if the item has no #.
};

std::optional<YamlPointer> yaml_pointer(const Value& item) {
  static const RE2 form(R"((?is)!?(.*?\.ya?ml)(?:#(.*))?)");
  YamlPointer pointer;
  if (!RE2::FullMatch(item.text, form, &pointer.file, &pointer.path)) return std::nullopt;
  return pointer;
}

// Returns advice that lists what the file has.
std::string what_to_name(const YamlPointer& pointer, const Value& documents,
                         std::vector<std::string> paths) {
  constexpr std::size_t kMostListed = 8;
  if (paths.empty()) paths = compose_services(documents);
  if (paths.empty()) {
    static const RE2 likely(R"((?i).*(config(uration|map)?|\.conf|flags|args|command))");
    visit_yaml_nodes(documents, [&](const std::string& path, const std::string& key, const Value&) {
      if (RE2::FullMatch(key, likely)) paths.push_back(path);
      return true;
    });
  }
  if (paths.empty()) return "after #, name a Compose service, or the key of directives or flags";
  const auto first = paths | std::views::take(kMostListed);
  return fmt::format("write \"{}#{}\"{}", pointer.file,
                     fmt::join(first, fmt::format("\" or \"{}#", pointer.file)),
                     paths.size() > kMostListed ? ", or another" : "");
}

// What an item points to: the name of a Compose service, or else a node.
struct YamlTarget {
  std::string file, service = {};
  const Value* node = nullptr;
};

std::optional<YamlTarget> find_target(const Value& item, YamlFiles& files, Errors& errors) {
  const YamlPointer pointer = yaml_pointer(item).value();
  const std::string file = std::filesystem::path(files.folder()) / pointer.file;
  const Value* const documents = files.documents(file, item.origin, errors);
  if (documents == nullptr) return std::nullopt;

  // A chart's values can have "services" too.
  const bool is_compose =
      std::filesystem::path(file).filename().native().find("compose") != file.npos;
  for (const std::string& service : compose_services(*documents)) {
    if (is_compose && pointer.path.starts_with("services." + service + ".")) {
      errors.add(item.origin,
                 R"(other keys and files can change this part of a service; write "{}#{}")",
                 pointer.file, service);
      return std::nullopt;
    }
    const bool is_named = pointer.path == service || pointer.path == "services." + service;
    if (is_named) return YamlTarget{file, service};
  }
  const std::vector<const Value*> nodes = find_yaml_nodes(*documents, pointer.path);
  if (nodes.size() == 1) return YamlTarget{file, "", nodes.front()};

  const std::vector<std::string> servers = redis_services(file, files);
  if (const auto includes = find_yaml_nodes(*documents, "include");
      servers.empty() && !includes.empty()) {
    errors.add(includes.front()->origin,
               "Holdfast does not read include; name the saved output of docker compose config");
    return std::nullopt;
  }
  if (pointer.path.empty() && servers.size() == 1) return YamlTarget{file, servers.front()};
  const char* const problem = nodes.empty() ? "names nothing in the file" : "names several nodes";
  errors.add(item.origin, R"("{}" {}; {})", item.text,
             pointer.path.empty() ? "needs # and the part that configures the server" : problem,
             what_to_name(pointer, *documents, servers));
  return std::nullopt;
}

// Returns the item's file if that overrides the service. It may change only a volume or a config.
std::optional<std::string> overriding_file(const Value& item, const YamlTarget& first,
                                           YamlFiles& files) {
  const auto pointer = yaml_pointer(item);
  if (!pointer) return std::nullopt;
  Errors ignored;  // They are reported when the item is read by itself.
  const auto target = find_target(item, files, ignored);
  if (target) return target->service == first.service ? std::optional(target->file) : std::nullopt;
  const bool names_service =
      pointer->path == first.service || pointer->path == "services." + first.service;
  return names_service
             ? std::optional<std::string>(std::filesystem::path(files.folder()) / pointer->file)
             : std::nullopt;
}

// Reads a mapping such as `maxmemory-policy: volatile-lru`.
std::vector<Directive> directives_of_mapping(const Value& mapping, Errors& errors) {
  std::vector<Directive> all;
  for (const auto& [key, origin, value] : mapping.members) {
    // Helm removes a key that is null. A {{ template }} is a mapping whose key is no name.
    if (value.type == Value::Type::null && is_directive_name(key)) continue;
    if (value.type != Value::Type::string || !is_directive_name(key)) {
      errors.add(origin,
                 "this is no directive with a value; after #, name the key that has only "
                 "directives or flags, and render a template first");
      return {};
    }
    const std::string text = value.text.empty() ? R"("")" : hide_variables(value.text);
    const Value line{.text = fmt::format("{} {}", key, text), .members = {}, .origin = origin};
    std::ranges::move(directives_of_block(line, errors), std::back_inserter(all));
  }
  return all;
}

ServerStart read_node(const Value& node, Errors& errors) {
  static const RE2 command(R"(^\s*(--|(\S*/)?((redis|valkey)-(server|sentinel)|(ba)?sh)(\s|$)))");
  ServerStart config;
  if (node.type == Value::Type::object) {
    config.flags = directives_of_mapping(node, errors);
  } else if (node.type == Value::Type::array || RE2::PartialMatch(node.text, command)) {
    CommandWords words = command_words(node, hide_variables, errors);
    words = without_wrappers(std::move(words), hide_variables, errors);
    return {read_server_arguments(std::move(words), errors)};
  } else {
    Value block = node;
    block.text = hide_variables(node.text);
    config.flags = directives_of_block(block, errors);
  }
  return config;
}

}  // namespace

bool points_into_yaml(const Value& item) { return yaml_pointer(item).has_value(); }

bool leaves_out(const Value& item) { return item.text.starts_with('!') && points_into_yaml(item); }

Mentioned find_mentioned(std::span<const Value> items, YamlFiles& files) {
  Mentioned all;
  for (const Value& item : items) {
    const auto pointer = yaml_pointer(item);
    if (!pointer) continue;
    const std::string file = std::filesystem::path(files.folder()) / pointer->file;
    if (leaves_out(item) && pointer->path.empty()) all.left_out_files.insert(files.name_of(file));

    Errors ignored;  // What is left out need not exist, and the rest is reported when it is read.
    const Value* const documents =
        pointer->path.empty() ? nullptr : files.documents(file, item.origin, ignored);
    if (documents == nullptr) continue;
    for (const Value* node : find_yaml_nodes(*documents, pointer->path)) all.nodes.insert(node);
  }
  return all;
}

std::optional<ServerStart> read_yaml_config(std::span<const Value>& items,
                                            const Mentioned& mentioned, YamlFiles& files,
                                            Errors& errors) {
  Errors own;
  const Origin& origin = items.front().origin;
  const auto target = find_target(items.front(), files, own);
  items = items.subspan(1);

  ServerStart config;
  if (target && target->node != nullptr) {
    config = read_node(*target->node, own);
    if (own.empty()) check_other_keys(target->file, mentioned, files, own);
  } else if (target) {
    std::vector<std::string> layers{target->file};
    for (; !items.empty(); items = items.subspan(1)) {
      const auto file = overriding_file(items.front(), *target, files);
      if (!file) break;
      layers.push_back(*file);
    }
    ComposeService service(layers, target->service, files, own);
    config = read_compose_service(service, own);
    if (own.empty()) {
      check_compose_project(service, target->service, layers, origin, mentioned, files, own);
    }
  }
  if (own.empty()) return config;
  // The others may only follow from it. Each item of one file finds the same unread keys.
  if (const ParseError first = own.sorted().front();
      std::ranges::count(errors.sorted(), first.message, &ParseError::message) == 0) {
    errors.add(first);
  }
  return std::nullopt;
}

}  // namespace holdfast::model
