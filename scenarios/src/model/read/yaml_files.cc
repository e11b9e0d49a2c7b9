#include "scenarios/src/model/read/yaml_files.h"

#include <algorithm>

#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/files/yaml_text.h"

namespace holdfast::model {

std::optional<std::string> YamlFiles::text(const std::string& path, const Origin& origin,
                                           Errors& errors) {
  auto text = read_included_file(path, folder_, origin, errors);
  if (text) scenario_.included_files.push_back(path);
  return text;
}

const Value* YamlFiles::documents(const std::string& path, const Origin& origin, Errors& errors) {
  const std::string name = name_of(path);
  if (const auto known = documents_.find(name); known != documents_.end()) return &known->second;
  const auto yaml = text(path, origin, errors);
  auto all = yaml ? read_yaml(*yaml, path, errors) : std::nullopt;
  return all ? &(documents_[name] = std::move(*all)) : nullptr;
}

void YamlFiles::read_variables(const std::string& path, const Origin& origin,
                               const ShellVariables& outer, ShellVariables& variables,
                               Errors& errors) {
  if (const auto line = read_env_file(text(path, origin, errors).value_or(""), outer, variables)) {
    errors.add(Origin{path, *line, 1},
               "this is no assignment, or has an open quote; write NAME=VALUE");
  }
}

std::string YamlFiles::name_of(const std::filesystem::path& path) const {
  const auto whole = [](const std::filesystem::path& one) {
    return std::filesystem::absolute("." / one).lexically_normal();
  };
  return whole(path).lexically_relative(whole(folder_));
}

void YamlFiles::warn(const Origin& origin, const std::string& text) {
  if (std::ranges::count(scenario_.warnings, text, &ParseError::message) > 0) return;
  scenario_.warnings.push_back({origin, text});
}

}  // namespace holdfast::model
