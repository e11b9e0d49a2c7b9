// Loads YAML files and their neighbours under the rules of trust.h.
#pragma once

#include <filesystem>
#include <map>

#include "scenarios/src/model/files/shell_text.h"
#include "scenarios/src/model/json/document.h"

namespace holdfast::model {

class YamlFiles {
 public:
  // `folder` is that of the JSON file, which names the first YAML file.
  YamlFiles(std::string folder, Scenario& scenario)
      : folder_(std::move(folder)), scenario_(scenario) {}

  const std::string& folder() const { return folder_; }
  std::optional<std::string> text(const std::string& path, const Origin& origin, Errors& errors);
  // Returns the result of read_yaml(), or null after an error.
  const Value* documents(const std::string& path, const Origin& origin, Errors& errors);
  void warn(const Origin& origin, const std::string& text);
  // Adds the assignments of a .env file. See read_env_file().
  void read_variables(const std::string& path, const Origin& origin, const ShellVariables& outer,
                      ShellVariables& variables, Errors& errors);
  // Returns the path by which "config" names a file.
  std::string name_of(const std::filesystem::path& path) const;

 private:
  std::string folder_;
  Scenario& scenario_;
  std::map<std::string, Value> documents_;
};

}  // namespace holdfast::model
