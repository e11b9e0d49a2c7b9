// The part of the shell's syntax that Compose files use: variables, .env files and quoted words.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::model {

using ShellVariables = std::map<std::string, std::string>;

// Replaces $NAME, ${NAME}, ${NAME:-default} and their relatives, and $$. A placeholder stands for a
// variable that is not set, for one that is named like a password, and for $(command).
std::string expand_variables(std::string_view text, const ShellVariables& variables);
// Replaces each variable and each {{ template }} by a placeholder.
std::string hide_variables(std::string text);
// Returns the name of the first placeholder in the text, if it has one. The name may be empty.
std::optional<std::string> first_placeholder(const std::string& text);

// Adds the assignments of a .env file, whose values can also use the `outer` variables. Returns the
// number of the first invalid line, if there is one.
std::optional<int> read_env_file(std::string_view text, const ShellVariables& outer,
                                 ShellVariables& variables);

// Returns the words of each command. Only a `script` has comments, and several commands, which
// newlines, ; and && separate. Returns nullopt for an open quote, for any other operator, and
// for a backslash at the end of a line outside a script.
std::optional<std::vector<std::vector<std::string>>> split_commands(std::string_view text,
                                                                    bool is_script);

}  // namespace holdfast::model
