#include "scenarios/src/model/files/shell_text.h"

#include <re2/re2.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>

namespace holdfast::model {
namespace {

// These limits stop variables that contain each other. No real command comes near them.
constexpr std::size_t kMostAddedBytes = 1024;
constexpr int kMostNestedDefaults = 8;

std::string placeholder(const std::string& name) { return "\x01" + name + "\x01"; }

// Returns the position of the bracket that closes the one at the start of `text`, or npos.
std::size_t closing_bracket(std::string_view text) {
  const char open = text.front(), close = open == '{' ? '}' : ')';
  for (std::size_t i = 0, depth = 0; i < text.size(); ++i) {
    if (text[i] == open) ++depth;
    if (text[i] == close && --depth == 0) return i;
  }
  return text.npos;
}

std::string expand_nested(std::string_view text, const ShellVariables& variables, int depth);

// Evaluates what stands between ${ and }.
std::string value_of_variable(const std::string& text, const ShellVariables& variables, int depth) {
  static const RE2 form(R"((?s)([A-Za-z_]\w{0,99})(?:(:?)([-+?])(.*))?)", RE2::Latin1),
      credential("(?i)pass|pwd.|.pwd|secret|token|auth|credential|(^|_)key$");
  std::string name, colon, sign, other;
  if (depth > kMostNestedDefaults || !RE2::FullMatch(text, form, &name, &colon, &sign, &other)) {
    return placeholder("");
  }

  const auto found = variables.find(name);
  const bool is_set = found != variables.end() && (colon.empty() || !found->second.empty());
  if (sign == (is_set ? "+" : "-")) return expand_nested(other, variables, depth + 1);
  if (sign == "+") return "";
  return is_set && !RE2::PartialMatch(name, credential) ? found->second : placeholder(name);
}

std::string expand_nested(std::string_view text, const ShellVariables& variables, int depth) {
  static const RE2 bare(R"(^(\w+|[@*]))");
  const std::size_t most = text.size() + kMostAddedBytes;
  std::string result, name;
  for (std::size_t at = text.find('$'); at != text.npos; at = text.find('$')) {
    result += text.substr(0, at);
    text.remove_prefix(at + 1);
    if (text.starts_with('{') || text.starts_with('(')) {
      const std::size_t end = closing_bracket(text);
      if (end == text.npos) return placeholder("");
      name = text.front() == '{' ? text.substr(1, end - 1) : "";
      result += value_of_variable(name, variables, depth);
      text.remove_prefix(end + 1);
    } else if (RE2::PartialMatch({text.data(), text.size()}, bare, &name)) {
      result += value_of_variable(name, variables, depth);
      text.remove_prefix(name.size());
    } else {
      result += '$';
      if (text.starts_with('$')) text.remove_prefix(1);
    }
    if (result.size() > most) return placeholder("");
  }
  return result += text;
}

// Undoes the escapes between the double quotes of a .env file. An escaped $ becomes $$.
std::string without_escapes(std::string_view quoted) {
  static const std::map<char, std::string> meanings{{'n', "\n"}, {'r', "\r"}, {'t', "\t"},
                                                    {'$', "$$"}, {'"', "\""}, {'\\', "\\"}};
  std::string text;
  for (std::size_t at = 0; at < quoted.size(); ++at) {
    const bool is_escape = quoted[at] == '\\' && meanings.contains(quoted.at(at + 1));
    text += is_escape ? meanings.at(quoted[++at]) : std::string(1, quoted[at]);
  }
  return text;
}

}  // namespace

std::string expand_variables(std::string_view text, const ShellVariables& variables) {
  return expand_nested(text, variables, 0);
}

std::string hide_variables(std::string text) {
  static const RE2 variable(R"(\$+(?:\{(\w*)[^}]*\}|\((\w*)[^)]*\)|(\w+))|\{\{.*?\}\})");
  RE2::GlobalReplace(&text, variable, placeholder(R"(\1\2\3)"));
  return text;
}

std::optional<std::string> first_placeholder(const std::string& text) {
  static const RE2 marked(R"(\x01(\w{0,100}))");
  std::string name;
  return RE2::PartialMatch(text, marked, &name) ? std::optional(name) : std::nullopt;
}

std::optional<int> read_env_file(std::string_view text, const ShellVariables& outer,
                                 ShellVariables& variables) {
  static const RE2 blank(R"((?:\s|#.*)*)", RE2::Latin1),
      bare_name(R"((?:export\s+)?([\w.\[\]-]+)[ \t\r]*(?:\n|$))", RE2::Latin1),
      assignment(R"re((?:export\s+)?([\w.\[\]-]+)[ \t]*[=:][ \t]*)re"
                 R"re((?:'((?s:\\.|[^'\\])*)'|"((?s:\\.|[^"\\])*)"|([^'"\s].*|)\r?(?:\n|$)))re",
                 RE2::Latin1),
      comment(R"(\s* #.*|\s+$)", RE2::Latin1);
  ShellVariables visible = outer;  // These win.
  visible.insert(variables.begin(), variables.end());

  re2::StringPiece rest(text.data(), text.size());
  for (std::string name, literal, quoted, plain; RE2::Consume(&rest, blank), !rest.empty();) {
    if (RE2::Consume(&rest, bare_name, &name)) {
      if (outer.contains(name)) variables[name] = outer.at(name);
    } else if (RE2::Consume(&rest, assignment, &name, &literal, &quoted, &plain)) {
      RE2::Replace(&plain, comment, "");
      boost::replace_all(literal, R"(\')", "'");
      variables[name] = literal + expand_variables(without_escapes(quoted) + plain, visible);
      if (!outer.contains(name)) visible[name] = variables[name];
    } else {
      return static_cast<int>(1 + std::count(text.begin(), text.end() - std::ssize(rest), '\n'));
    }
  }
  return std::nullopt;
}

std::optional<std::vector<std::vector<std::string>>> split_commands(std::string_view text,
                                                                    bool is_script) {
  static const RE2 blank(R"([ \t\r]+|\\\r?\n)"), separator(R"(\n|;|&&|#[^\n]*)", RE2::Latin1),
      part(R"re((?s)'([^']*)'|"((?:\\.|[^"\\])*)"|\\\r?\n|\\(.)|([^\s'"\\;&|<>`]+))re",
           RE2::Latin1),
      escaped(R"(\\\r?\n|\\(["\\$]))"), newline("\n");
  // Only a shell joins lines at a backslash. Compose passes on the line break as a letter.
  static const RE2 continued(R"(^(?s:'[^']*'|\\[^\r\n]|[^'\\])*\\\r?\n)", RE2::Latin1);
  if (!is_script && RE2::PartialMatch({text.data(), text.size()}, continued)) return std::nullopt;

  std::vector<std::vector<std::string>> commands(1);
  for (re2::StringPiece rest(text.data(), text.size()); !rest.empty();) {
    if (RE2::Consume(&rest, blank)) continue;
    if (RE2::Consume(&rest, is_script ? separator : newline)) {
      if (is_script && !commands.back().empty()) commands.emplace_back();
      continue;
    }

    const std::size_t before = rest.size();
    std::string word, literal, quoted, letter, plain;
    while (RE2::Consume(&rest, part, &literal, &quoted, &letter, &plain)) {
      RE2::GlobalReplace(&quoted, escaped, R"(\1)");
      word.append(literal).append(quoted).append(letter).append(plain);
    }
    if (rest.size() == before) return std::nullopt;
    commands.back().push_back(std::move(word));
  }
  if (commands.size() > 1 && commands.back().empty()) commands.pop_back();
  return commands;
}

}  // namespace holdfast::model
