#include "scenarios/src/model/read/compose_service.h"

#include <re2/re2.h>

#include <algorithm>
#include <boost/algorithm/string.hpp>
#include <ranges>

#include "scenarios/src/model/files/file_text.h"

namespace holdfast::model {
namespace {

// Ends a cycle of `extends`. No real service has as many parts.
constexpr int kMostComposeParts = 16;

// Returns true for a path of the host that a reboot empties on many systems.
bool is_temporary(const std::string& path) {
  static const RE2 folders("/(dev/shm|run|var/run|tmp)(/.*)?");
  return RE2::FullMatch(path, folders);
}

}  // namespace

ComposeService::ComposeService(const std::vector<std::string>& paths, const std::string& name,
                               YamlFiles& files, Errors& errors)
    : files_(files),
      errors_(errors),
      project_(folder_of(paths.front())),
      origin_{paths.front(), 1, 1} {
  for (const std::string& path : paths) {
    add_layers(path, name, project_, origin_);
    const Value* const documents =
        errors.empty() ? files.documents(path, origin_, errors) : nullptr;
    for (std::size_t i = 0; documents != nullptr && i < documents->items.size(); ++i) {
      documents_.push_back(&documents->items[i]);
    }
  }
  if (!layers_.empty()) origin_ = layers_.back().service->origin;
}

void ComposeService::add_layers(const std::string& path, const std::string& name,
                                const std::filesystem::path& folder, const Origin& origin) {
  const Value* const documents = files_.documents(path, origin, errors_);
  if (documents == nullptr) return;

  for (const Value& document : documents->items) {
    const Value* const services = document.find("services");
    const Value* const service = services == nullptr ? nullptr : untagged(services->find(name));
    if (service == nullptr) continue;
    if (service->type != Value::Type::object && service->type != Value::Type::null) {
      return errors_.add(service->origin,
                         "a service must be a mapping; put an ordinary space after each colon");
    }
    if (++services_ > kMostComposeParts) {
      return errors_.add(origin, "a service has more than {} parts; remove a cycle of extends",
                         kMostComposeParts);
    }

    if (const Value* const base = untagged(service->find("extends"))) {
      const std::string other =
          text(base->type == Value::Type::object ? base->find("service") : base);
      const std::string file = text(base->find("file"));
      if (!check_resolved({base->origin, other + file}, errors_)) return;
      const std::string next = file.empty() ? path : (folder / file).lexically_normal().string();
      const std::size_t before = layers_.size();
      add_layers(next, other, file.empty() ? folder.string() : folder_of(next), base->origin);
      if (layers_.size() == before && errors_.empty()) {
        errors_.add(base->origin, R"("{}" lacks the service that this names; correct the name)",
                    next);
      }
    }
    layers_.push_back({service, folder});
  }
}

const Value* ComposeService::untagged(const Value* value) const {
  if (value == nullptr || value->members.size() != 1) return value;
  if (!value->members.front().key.starts_with('!')) return value;
  errors_.add(value->origin,
              "Holdfast does not read tags such as !override; name the saved output of docker "
              "compose config");
  return nullptr;
}

const Value* ComposeService::find(std::string_view key) const {
  for (const Layer& layer : layers_ | std::views::reverse) {
    const Value* const value = untagged(layer.service->find(key));
    if (value != nullptr) return value->type == Value::Type::null ? nullptr : value;
  }
  return nullptr;
}

std::span<const Value> ComposeService::items(const Layer& layer, std::string_view key) const {
  const Value* const value = untagged(layer.service->find(key));
  if (value == nullptr || value->type == Value::Type::null) return {};
  return value->type == Value::Type::array ? std::span(value->items) : std::span(value, 1);
}

std::vector<const Value*> ComposeService::parts() const {
  std::vector<const Value*> all;
  std::ranges::transform(layers_, std::back_inserter(all), &Layer::service);
  return all;
}

const ShellVariables& ComposeService::variables() {
  if (variables_) return *variables_;
  variables_ = ShellVariables{{"PWD", "."}};
  const std::string file = project_ / ".env";
  if (is_file(file)) files_.read_variables(file, origin_, {}, *variables_, errors_);
  return *variables_;
}

std::string ComposeService::expand(const std::string& text) {
  return text.find('$') == text.npos ? text : expand_variables(text, variables());
}

std::string ComposeService::text(const Value* scalar) {
  if (scalar == nullptr) return "";
  if (scalar->type == Value::Type::array || scalar->type == Value::Type::object) {
    errors_.add(scalar->origin,
                "this must be a string; if the file is a template, render it first");
  }
  return expand(scalar->text);
}

CommandWords ComposeService::words(std::string_view key) {
  const Value* const command = find(key);
  if (command == nullptr) return {};
  return command_words(*command, [this](const std::string& one) { return expand(one); }, errors_);
}

ShellVariables ComposeService::environment(bool are_needed) {
  ShellVariables all;
  for (const Layer& layer : layers_) {
    for (const Value& item : items(layer, "env_file")) {
      const Value* const path = item.type == Value::Type::object ? item.find("path") : &item;
      const std::string name = text(path), file = (layer.folder / name).lexically_normal();
      const bool is_required = are_needed && text(item.find("required")) != "false";
      if (!is_required && !is_file(file)) continue;
      if (!check_resolved({item.origin, name}, errors_)) continue;
      if (item.find("format") != nullptr) {
        errors_.add(
            item.origin,
            "Holdfast does not read this format; name the saved output of docker compose config");
      }
      files_.read_variables(file, item.origin, variables(), all, errors_);
    }
  }

  // A name without a value takes that of the project.
  const auto inherit = [&](const std::string& name) { all[name] = expand("${" + name + "}"); };
  for (const Layer& layer : layers_) {
    for (const Value& item : items(layer, "environment")) {
      for (const auto& [name, at, value] : item.members) {
        all[name] = text(&value);
        if (value.type == Value::Type::null) inherit(name);
      }
      if (item.type == Value::Type::object) continue;
      const std::string line = text(&item), name = line.substr(0, line.find('='));
      if (are_needed) check_resolved({item.origin, name}, errors_);
      all[name] = line.substr(std::min(name.size() + 1, line.size()));
      if (name == line) inherit(name);
    }
  }
  return all;
}

std::filesystem::path ComposeService::project_path(const std::filesystem::path& folder,
                                                   const std::string& path) const {
  if (path.empty() || path.starts_with('~') || first_placeholder(path)) return {};
  if (!path.starts_with('/')) return (folder / path).lexically_normal();

  // `docker compose config` makes each path absolute.
  const std::string name = files_.name_of(path);
  return name.starts_with("..") ? "" : std::filesystem::path(files_.folder()) / name;
}

const Value* ComposeService::defined(const std::string& section, const std::string& name,
                                     const std::vector<std::string>& path) {
  used_.emplace(section, name);
  std::vector<std::string> keys{section, name};
  keys.insert(keys.end(), path.begin(), path.end());
  for (const Value* value : documents_ | std::views::reverse) {
    for (const std::string& key : keys) {
      value = value == nullptr ? nullptr : untagged(value->find(key));
    }
    if (value != nullptr) return value;
  }
  return nullptr;
}

Mount ComposeService::volume(const Value& item, const Layer& layer) {
  std::string type = text(item.find("type")), source = text(item.find("source"));
  std::string target = text(item.find("target"));
  if (item.type != Value::Type::object) {
    // This is SOURCE:TARGET:MODE, or TARGET. The name of a volume has no slash, and no dot in
    // front.
    std::vector<std::string> parts;
    const std::string line = text(&item);
    boost::split(parts, line, [](char byte) { return byte == ':'; });
    if (parts.size() == 1) return {.target = line};
    std::tie(source, target) = std::tie(parts[0], parts[1]);
    type = source.find_first_of("./~") == 0 ? "bind" : "volume";
  }

  Mount mount{target};
  if (type == "bind") mount.source = project_path(layer.folder, source);
  if (type == "volume") {
    type = text(defined("volumes", source, {"driver_opts", "type"}));
    source = text(defined("volumes", source, {"driver_opts", "device"}));
  }
  mount.is_temporary =
      type == "tmpfs" || type == "ramfs" || (mount.source.empty() && is_temporary(source));
  return mount;
}

Mount ComposeService::config(const Value& item, const std::string& section) {
  const std::string name = text(item.type == Value::Type::object ? item.find("source") : &item);
  const std::string target = text(item.find("target"));
  const std::filesystem::path start = section == "secrets" ? "/run/secrets" : "/";
  return {start / (target.empty() ? name : target),
          project_path(project_, text(defined(section, name, {"file"}))),
          defined(section, name, {"content"})};
}

std::vector<Mount> ComposeService::mounts() {
  // A later mount hides an earlier one. Compose prefers a volume to a config at the same place.
  std::vector<Mount> all;
  for (const Layer& layer : layers_) {
    for (const std::string section : {"configs", "secrets"}) {
      for (const Value& item : items(layer, section)) all.push_back(config(item, section));
    }
  }
  for (const Layer& layer : layers_) {
    for (const Value& item : items(layer, "volumes")) all.push_back(volume(item, layer));
    for (const Value& item : items(layer, "tmpfs")) {
      const std::string line = text(&item);
      all.push_back({.target = line.substr(0, line.find(':')), .is_temporary = true});
    }
  }
  for (Mount& one : all) one.target = (one.target / "").lexically_normal().parent_path();
  return all;
}

}  // namespace holdfast::model
