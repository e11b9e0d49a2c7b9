// Escapes untrusted text, such as names from scenario files and servers, for each output format.
// Each escape_ function first masks the secrets. Invalid UTF-8 becomes U+FFFD.
#pragma once

#include <string>
#include <string_view>

namespace holdfast::report {

// Escapes HTML or XML text and quoted attribute values. Characters that XML 1.0 forbids become
// U+FFFD.
std::string escape_markup(std::string_view text);
// Escapes Markdown syntax and replaces line breaks with spaces.
std::string escape_markdown(std::string_view text);
// Makes `text` one line that neither a terminal nor a CI runner interprets. Control characters, and
// one character of each workflow command such as "::error::" or "##[group]", are written as in C:
// \n, \x1b or \u202e. Escaping the result again does not change it.
std::string escape_terminal(std::string_view text);
// Makes each absolute path of this machine relative to the working directory, or else shortens it
// to its file name. Not for a command, which needs its paths, or for a text that may have a key.
std::string without_local_paths(std::string_view text);
// Returns a file name of 1 to `longest` bytes that does not start with a dot, and needs no escaping
// in a link. It keeps letters, digits, '.', '_' and the printable characters beyond ASCII. The
// others become '-'. The default length leaves room for a suffix.
std::string file_name(std::string_view text, std::size_t longest = 200);
// Replaces each invalid UTF-8 byte with U+FFFD.
std::string valid_utf8(std::string_view text);
// Returns how many columns of a terminal the text takes. A Chinese character takes two.
std::size_t width(std::string_view text);
// Returns the longest start of valid UTF-8 that fits in this many columns.
std::string_view first_columns(std::string_view text, std::size_t columns);

}  // namespace holdfast::report
