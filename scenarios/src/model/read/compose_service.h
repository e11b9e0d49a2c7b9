// The keys of one service in Compose files, with `extends`, overrides and variables resolved.
#pragma once

#include <set>
#include <span>

#include "scenarios/src/model/read/server_start.h"
#include "scenarios/src/model/read/yaml_files.h"

namespace holdfast::model {

class ComposeService {
 public:
  // The first of `paths` has the service, and each further one overrides it. The variables come
  // from the .env beside the first. Holdfast's own environment has no effect.
  ComposeService(const std::vector<std::string>& paths, const std::string& name, YamlFiles& files,
                 Errors& errors);

  const Origin& origin() const { return origin_; }
  // Returns the latest value of a key, or null if it is missing or null.
  const Value* find(std::string_view key) const;
  // Returns the expanded text of a scalar, or "" for null.
  std::string text(const Value* scalar);
  CommandWords words(std::string_view key);
  // Returns the container's variables. A missing `env_file` is an error if they `are_needed`.
  ShellVariables environment(bool are_needed);
  std::vector<Mount> mounts();

  // Returns the service's definitions, each of which overrides the earlier ones.
  std::vector<const Value*> parts() const;
  // Returns true if mounts() has used the definition `name` in a section such as "volumes".
  bool uses(const std::string& section, const std::string& name) const {
    return used_.contains({section, name});
  }

 private:
  struct Layer {
    const Value* service;
    std::filesystem::path folder;  // The start of its relative paths.
  };

  void add_layers(const std::string& path, const std::string& name,
                  const std::filesystem::path& folder, const Origin& origin);
  // Returns the latest value at a path in the definition of a volume, a config or a secret, or
  // null.
  const Value* defined(const std::string& section, const std::string& name,
                       const std::vector<std::string>& path);
  // Returns the place of a path in a Compose file, or nothing if it depends on the machine.
  std::filesystem::path project_path(const std::filesystem::path& folder,
                                     const std::string& path) const;
  const ShellVariables& variables();
  std::string expand(const std::string& text);
  // Returns the items of a key's list, or its one other value.
  std::span<const Value> items(const Layer& layer, std::string_view key) const;
  const Value* untagged(const Value* value) const;
  Mount volume(const Value& item, const Layer& layer);
  Mount config(const Value& item, const std::string& section);

  YamlFiles& files_;
  Errors& errors_;
  std::filesystem::path project_;
  Origin origin_;
  std::vector<Layer> layers_;
  std::vector<const Value*> documents_;  // Those of `paths`.
  std::set<std::pair<std::string, std::string>> used_;
  int services_ = 0;
  std::optional<ShellVariables> variables_;
};

}  // namespace holdfast::model
