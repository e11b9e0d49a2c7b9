// Generates random commands from templates.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include <holdfast/redis_client.h>

#include "sim/core/random.h"

namespace holdfast::conformance {

enum class Family : std::uint8_t {
  strings,
  keys,
  expiry,
  hashes,
  lists,
  sets,
  sorted,
  streams,
  scripts,
  transactions,
  messages,
  blocking,
  server,
  count,
};

// In a template, a capital letter stands for a random value (see values_of()). K is a key, and a
// lower-case suffix gives its usual type. <a|b> picks one alternative, [a|b,C] picks one or none,
// and (F,V) repeats one to three times.
struct CommandTemplate {
  Family family;
  std::string_view words;
};
std::span<const CommandTemplate> command_templates();
// Returns well-formed commands of job queues, whose replies the simulator knows in every version.
std::span<const std::string_view> queue_templates();

class CommandGenerator {
 public:
  explicit CommandGenerator(sim::Random& random) : random_(random) {}

  Command expand(std::string_view words);
  // Removes, inserts or replaces a random argument.
  void mutate(Command& command);
  std::string value(std::string_view kind);
  std::string key() { return value("K"); }

 private:
  std::string_view one_of(std::span<const std::string_view> values);
  void add_word(std::string_view word, Command& command);
  void add_alternative(std::string_view alternatives, Command& command);
  void add_list(std::string_view list, Command& command);  // Expands a list such as "a,b,c".

  sim::Random& random_;
};

// Returns true if the order of the reply's elements is unspecified. Takes a lower-case name.
bool has_unordered_reply(std::string_view command);

}  // namespace holdfast::conformance
