#include "scenarios/src/model/read/config_flags.h"

#include <re2/re2.h>

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>

#include "scenarios/src/model/read/config_directives.h"
#include "sim/redis/text/split_words.h"

namespace holdfast::model {
namespace {

bool is_program(const std::string& word, const std::string& names) {
  return RE2::FullMatch(word, RE2("(.*/)?(" + names + ")"));
}

// Returns the words of the text's last command. The others may only prepare the machine.
CommandWords last_command(const CommandWord& text, bool is_script, Errors& errors) {
  const auto commands = split_commands(text.text, is_script);
  if (!commands) {
    errors.add(text.origin,
               "this command has an open quote, an operator such as | or >, or a \\ at the end of "
               "a line, which "
               "only a shell reads; correct that, or move the directives into a file");
    return {};
  }

  static const RE2 preparation("chmod|chown|echo|mkdir|set|sleep|sysctl|ulimit");
  const auto prepares = [](const auto& one) { return RE2::FullMatch(one.front(), preparation); };
  if (!std::all_of(commands->begin(), commands->end() - 1, prepares)) {
    errors.add(text.origin,
               "this script does more than start the server, and Holdfast does not run it; move "
               R"(the directives into a file, and name that in "config")");
    return {};
  }

  CommandWords words;
  for (const std::string& word : commands->back()) words.push_back({text.origin, word});
  return words;
}

// Splits the rest of a word as Redis does, to which > and & are ordinary letters.
CommandWords arguments_in(const CommandWord& rest, Errors& errors) {
  Command split;
  if (!sim::redis::split_words(rest.text, split)) {
    errors.add(rest.origin, "this flag has unbalanced quotes; close them before a space");
    return {};
  }
  CommandWords words;
  for (std::size_t i = 0; i < split.size(); ++i) {
    words.push_back({rest.origin, std::string(split[i])});
  }
  return words;
}

}  // namespace

CommandWords command_words(const Value& command, const ExpandText& expand, Errors& errors) {
  const auto is_text = [](const Value& one) { return one.type == Value::Type::string; };
  if (is_text(command)) return last_command({command.origin, expand(command.text)}, false, errors);
  if (command.type == Value::Type::object || !std::ranges::all_of(command.items, is_text)) {
    errors.add(command.origin,
               "a command must be a string or a list of strings; if the file is a template, "
               "render it first");
    return {};
  }

  CommandWords words;
  for (const Value& item : command.items) words.push_back({item.origin, expand(item.text)});
  return words;
}

CommandWords without_wrappers(CommandWords words, const ExpandText& expand, Errors& errors) {
  static const RE2 wrapper(R"((.*/)?(exec|docker-entrypoint\.sh|tini|dumb-init|--))"),
      option("-[a-z]+");
  const auto strip = [&] {
    const auto is_wrapper = [](const CommandWord& one) {
      return RE2::FullMatch(one.text, wrapper);
    };
    words.erase(words.begin(), std::ranges::find_if_not(words, is_wrapper));
  };
  strip();
  if (words.empty() || !is_program(words.front().text, "sh|ash|bash|dash")) return words;

  // The shell passes the words after its script only to $@, which gives a placeholder.
  std::size_t script = 1;
  bool has_script = false;
  for (; script < words.size() && RE2::FullMatch(words[script].text, option); ++script) {
    has_script |= words[script].text.find('c') != std::string::npos;
  }
  if (!has_script || script == words.size()) return words;
  words = last_command({words[script].origin, expand(words[script].text)}, true, errors);
  strip();
  return words;
}

bool names_server_program(const CommandWords& words) {
  return !words.empty() &&
         is_program(words.front().text, "(redis|valkey)-(server|sentinel)|redis-stack-server");
}

ServerArguments read_server_arguments(CommandWords words, Errors& errors) {
  ServerArguments all;
  const bool has_program = names_server_program(words);
  if (has_program && words.front().text.ends_with("sentinel")) {
    all.flags.push_back({words.front().origin, "sentinel", {}});
  }
  if (has_program) words.erase(words.begin());

  if (!words.empty() && !words.front().text.starts_with('-')) {
    if (!check_resolved(words.front(), errors)) return {};
    if (!has_program && !words.front().text.ends_with(".conf")) {
      errors.add(words.front().origin,
                 "Holdfast cannot tell how this starts the server; expected redis-server, a .conf "
                 "file or a flag such as --appendonly");
      return {};
    }
    all.file = words.front();
    words.erase(words.begin());
  }

  for (const CommandWord& word : words) {
    if (&word != &words.front() && !word.text.starts_with("--")) {
      // Redis splits the argument of `save` again, which removes the quotes that a script has kept.
      const bool is_empty =
          all.flags.back().name == "save" && (word.text == R"("")" || word.text == "''");
      all.flags.back().arguments.push_back(is_empty ? "" : word.text);
      continue;
    }

    // One word may have both the flag and its arguments, as in the extraFlags of a chart.
    const std::string flag = word.text.substr(0, word.text.find_first_of(" \t"));
    if (!check_resolved({word.origin, flag}, errors)) return {};
    if (!flag.starts_with("--") || !is_directive_name(flag.substr(2))) {
      errors.add(word.origin, "Redis does not accept a flag here; write each as --NAME VALUE");
      return {};
    }
    // A mistyped flag becomes an argument of the previous one, and may be a password.
    all.flags.push_back({word.origin, boost::to_lower_copy(flag.substr(2)), {}, false});
    const CommandWords rest = arguments_in({word.origin, word.text.substr(flag.size())}, errors);
    for (const CommandWord& one : rest) all.flags.back().arguments.push_back(one.text);
  }
  check_resolved(all.flags, errors);
  return all;
}

bool check_resolved(const CommandWord& word, Errors& errors) {
  const auto name = first_placeholder(word.text);
  if (!name) return true;
  errors.add(word.origin,
             "Holdfast cannot resolve {}; render the file first, or in a Compose file write a "
             "default, as in ${{{}:-VALUE}}",
             name->empty() ? "a template or a variable here" : "the variable " + *name,
             name->empty() ? "NAME" : *name);
  return false;
}

void check_resolved(const std::vector<Directive>& directives, Errors& errors) {
  for (const Directive& one : directives) {
    // A placeholder after the directive's values may stand for further flags.
    std::size_t unneeded = is_harmless_directive(one.name) ? 1 : 0;
    if (current_name(one.name) == "replicaof") unneeded = 2;
    if (one.name == "sentinel" && !one.arguments.empty()) {
      // The master's name follows the option. `monitor` then has an address before the quorum.
      if (is_harmless_directive(one.arguments.front())) unneeded = 3;
      if (one.arguments.front() == "monitor") unneeded = 4;
    }
    for (std::size_t i = unneeded; i < one.arguments.size(); ++i) {
      const std::string& word = one.arguments[i];
      const bool is_password = one.name == "user" && word.find_first_of(">#") == 0;
      if (!is_password && !check_resolved({one.origin, word}, errors)) return;
    }
  }
}

std::vector<Directive> directives_of_block(const Value& block, Errors& errors) {
  // Blank lines in front give each directive its line number in the YAML file. A text of several
  // lines begins on the line below YAML's | sign.
  const int lines_above = block.origin.line - (block.text.find('\n') == std::string::npos ? 1 : 0);
  const std::string text = std::string(static_cast<std::size_t>(lines_above), '\n') + block.text;
  std::vector<Directive> all = read_directives(text, block.origin.file, errors);
  check_resolved(all, errors);
  return all;
}

}  // namespace holdfast::model
