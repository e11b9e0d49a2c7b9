// What each directive of Redis and Sentinel does to a lock. It is simulated, it is a gap of the
// model, or it is harmless. format.md lists the first kind for users.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "scenarios/src/model/files/config_text.h"

namespace holdfast::model {

struct DirectiveInfo {
  enum class Use : std::uint8_t {
    always,       // It sets a field of ServerSpec. A server's "config" has it even by default.
    if_set,       // It sets a field of ServerSpec or ClusterSpec.
    passed,       // The simulated and the real server are started with it.
    of_sentinel,  // It sets a field of MonitorSpec.
    if_changed,   // Like `passed`. This and the following are dropped if they have their default.
    gap,          // It is not simulated.
    hidden_gap,   // Likewise, and its value may be a secret.
  };
  std::string_view name;
  Use use;
  std::string_view initial = {};  // The default, if the simulated server has none or another.
  Circumstances touches = 0;      // Only for a gap.

  std::string_view default_value() const;
};
std::span<const DirectiveInfo> known_directives();

// Returns the name that a directive has in these tables, which differs if `name` is an alias.
std::string_view current_name(std::string_view name);
// Returns the directive that has this name or alias, or null if it is harmless or unknown.
const DirectiveInfo* find_directive(std::string_view name);
bool is_harmless_directive(std::string_view name);
// Returns true if the value, as value_of() returns it, has the effect of the default.
bool acts_as_default(const DirectiveInfo& info, const std::string& value);

// Returns the directive's value as CONFIG GET prints it. Reports a value that Redis rejects.
std::optional<std::string> value_of(const DirectiveInfo& info, const Directive& directive,
                                    Errors& errors);

// What stands for the value of a hidden gap, or of an unknown directive.
inline constexpr std::string_view kHiddenValue = "***";
// A disabled command is the key "rename-command WAIT" with an empty value.
inline constexpr std::string_view kRenameCommand = "rename-command ";

}  // namespace holdfast::model
