// Keeps secrets out of what Holdfast prints and writes. A text is masked when it is escaped or
// printed, and JSON before it is serialized (masked_json.h). So runs and verdicts see real values.
//
// The mask of a variable's value names the variable, as in ***TOKEN***, and unmasked() can undo it.
// Any other secret becomes ***, and so does a value that was escaped, encoded or cut.
//
// All functions are thread-safe.
#pragma once

#include <filesystem>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace holdfast::report {

// Values such as "1" and "false" occur everywhere.
inline constexpr std::size_t kShortestSecret = 6;

using Variables = std::vector<std::pair<std::string, std::string>>;  // Names and values.

// Adds the values of `variables`, and the credentials in them and in `arguments`. A variable with
// an empty name gets the mask ***.
void add_secrets(const Variables& variables, std::span<const std::string> arguments);

// Adds the credentials in a user's file, because a driver may print one without its context. Skips
// one that the file also has in the open. Also adds the file's path and its members of "env".
void add_secrets_of_file(const std::filesystem::path& file, std::string_view text);

// Lets each part of this path stay readable in other paths, even if a secret is the same word.
void add_public_path(const std::filesystem::path& path);

// Returns where each secret came from that is too short to mask, unless an earlier call has.
std::vector<std::string> take_short_secrets();

// Masks the known secrets, the passwords in URLs and in SQL, and what masked_member() would in the
// JSON members that `text` quotes. It also finds a known secret that a program has escaped, encoded
// as base64 or in hexadecimal, or cut at an ellipsis. Code that cuts a text must therefore add one,
// as shortened() does. Code that rewrites a text in another way must call this function first.
std::string masked(std::string_view text);

// Masks the value of a setting. All of it is masked if its name is that of a credential, such as
// "password", "DB_PASSWORD" or "apiKey".
std::string masked_member(std::string_view name, std::string_view value);

// Returns a mask such as ***env.NAME***, if a file has this member in an "env".
std::optional<std::string> mask_of_file_variable(std::string_view name, std::string_view value);

// Replaces each mask that names a known variable by its value, which `encode` may escape.
std::string unmasked(std::string text, std::string (*encode)(const std::string&) = nullptr);
// Returns true if the text has a mask that names a variable, whether or not that is known.
bool has_named_mask(std::string_view text);

}  // namespace holdfast::report
