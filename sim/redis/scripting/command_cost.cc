#include "sim/redis/scripting/command_cost.h"

#include <algorithm>
#include <string_view>

#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

constexpr std::int64_t kInstructionsPerElement = 25;
constexpr std::int64_t kBytesCopiedPerInstruction = 10;

std::int64_t byte_cost(std::size_t bytes) {
  return static_cast<std::int64_t>(bytes) / kBytesCopiedPerInstruction;
}

// These commands visit every key in the database.
constexpr std::string_view kKeyspaceScans[] = {"keys", "scan", "flushdb", "flushall"};

// These commands may traverse a whole value. For all others the reply size reflects the cost.
constexpr std::string_view kValueScans[] = {"zinterstore", "lrem",        "linsert", "lpos",
                                            "lindex",      "lset",        "ltrim",   "del",
                                            "dump",        "rename",      "getdel",  "sinter",
                                            "sinterstore", "sunionstore", "sdiff",   "sdiffstore"};

template <std::size_t Size>
bool is_one_of(std::string_view name, const std::string_view (&names)[Size]) {
  return std::find(std::begin(names), std::end(names), name) != std::end(names);
}

}  // namespace

std::int64_t cost_of(const Command& command, const Dataset& data) {
  std::int64_t work = 1;
  for (std::size_t i = 1; i < command.size(); ++i) work += byte_cost(command[i].size());
  const CommandSpec* const spec = find_command(command);
  if (spec == nullptr || !has_valid_arity(*spec, command.size())) return work;
  if (is_one_of(spec->name, kKeyspaceScans)) {
    return work + static_cast<std::int64_t>(data.keys().size()) * kInstructionsPerElement;
  }
  if (!is_one_of(spec->name, kValueScans)) return work;
  for_each_key(*spec, command, [&](std::string_view key) {
    const Entry* const entry = data.keys().find(key);
    if (entry == nullptr) return;
    work += static_cast<std::int64_t>(entry->value.elements()) * kInstructionsPerElement +
            byte_cost(entry->value.text.size());
  });
  return work;
}

std::int64_t cost_of(const Reply& reply) {
  std::int64_t work = byte_cost(reply.text.size());
  for (const Reply& element : reply.elements) work += kInstructionsPerElement + cost_of(element);
  return work;
}

}  // namespace holdfast::sim::redis
