// Compare-and-delete without a script: DELEX (Redis 8.4) and DELIFEQ (Valkey 9).
#include "sim/redis/commands/command.h"
#include "sim/redis/store/dataset.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

void remove(Execution& run, Entry& entry) {
  run.delete_key(entry);
  run.number(1);
}

void delifeq(Execution& run) {
  Entry* entry = run.find(run[1], ValueType::string);
  if (entry == nullptr || entry->value.text != run[2]) return run.number(0);
  remove(run, *entry);
}

void delex(Execution& run) {
  const bool equal = run.size() == 4 && equals_lowercase(run[2], "ifeq");
  const bool unequal = run.size() == 4 && equals_lowercase(run[2], "ifne");
  if (run.size() != 2 && run.size() != 4) return run.wrong_arity();
  if (run.size() == 4 && !equal && !unequal) {
    run.reject_if_digest_comparison(2);
    return run.syntax_error();
  }
  Entry* entry = run.data.find(run[1]);
  if (entry == nullptr) return run.number(0);
  if (run.size() == 2) return remove(run, *entry);
  if (entry->value.type != ValueType::string) {
    return run.error("ERR Key should be of string type if conditions are specified");
  }
  if ((entry->value.text == run[3]) != equal) return run.number(0);
  remove(run, *entry);
}

constexpr CommandSpec kConditionalDeleteCommands[] = {
    {"delex", -2, kWrites | kFast | kSince84, 1, 1, 1, delex},
    {"delifeq", 3, kWrites | kFast | kValkey9, 1, 1, 1, delifeq},
};

}  // namespace

std::span<const CommandSpec> conditional_delete_commands() { return kConditionalDeleteCommands; }

}  // namespace holdfast::sim::redis
