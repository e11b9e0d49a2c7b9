// Masks the secrets in JSON. See secrets.h.
#pragma once

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "reports/render/secrets.h"

namespace holdfast::report {

enum class EnvValues : bool { shown, masked };

// Returns true for a key such as "lock_file" or "mutual-exclusion".
inline bool may_be_key_of_format(std::string_view key) {
  return key.find_first_not_of("abcdefghijklmnopqrstuvwxyz_-") == key.npos &&
         std::ranges::count(key, '-') <= 1;
}

// Masks the strings of `value`, which is the member `name`. Numbers and the keys of Holdfast's
// formats stay, even if a secret has the same text.
template <class Json>
Json masked_json(const Json& value, EnvValues env = EnvValues::shown, std::string_view name = {}) {
  if (value.is_string()) return masked_member(name, value.template get_ref<const std::string&>());
  if (!value.is_structured()) return value;

  Json all(value.type());
  for (const auto& [key, member] : value.items()) {
    if (value.is_array()) {
      all.push_back(masked_json(member, env));
      continue;
    }
    Json& shown = all[may_be_key_of_format(key) ? key : masked(key)];
    shown = masked_json(member, env, key);
    if (name != "env" || env == EnvValues::shown || !member.is_string()) continue;
    if (auto mask = mask_of_file_variable(key, member.template get<std::string>())) shown = *mask;
  }
  return all;
}

// Masks and serializes a report. Invalid UTF-8 becomes U+FFFD.
template <class Json>
std::string report_text(const Json& value, int indent = -1) {
  return masked_json(value).dump(indent, ' ', false, Json::error_handler_t::replace);
}

// Undoes the masks in the text of a JSON file that name a known variable.
inline std::string unmasked_json(std::string text) {
  return unmasked(std::move(text), [](const std::string& value) {
    const std::string quoted =
        nlohmann::json(value).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
    return quoted.substr(1, quoted.size() - 2);
  });
}

}  // namespace holdfast::report
