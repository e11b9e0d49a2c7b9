// The $variables in the commands of a lock protocol.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

namespace holdfast::model {

enum class Variable : std::uint8_t { key, token, lease_ms, lease_s, lease_end_ms, permits };

// Indexed by Variable. No name is a prefix of another.
inline constexpr std::array<std::string_view, 6> kVariableNames{
    "$key", "$token", "$lease_ms", "$lease_s", "$lease_end_ms", "$permits"};

// Removes and returns the variable at the start of `text`, if there is one.
inline std::optional<Variable> take_variable(std::string_view& text) {
  for (std::size_t i = 0; i < kVariableNames.size(); ++i) {
    if (!text.starts_with(kVariableNames[i])) continue;
    text.remove_prefix(kVariableNames[i].size());
    return static_cast<Variable>(i);
  }
  return std::nullopt;
}

}  // namespace holdfast::model
