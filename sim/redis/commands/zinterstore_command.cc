// ZINTERSTORE, which fair semaphores use to drop the owners that have timed out.
#include <algorithm>
#include <cmath>
#include <optional>
#include <vector>

#include "sim/redis/commands/command.h"
#include "sim/redis/commands/sorted_set_helpers.h"
#include "sim/redis/text/float_text.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

enum class Aggregate : std::uint8_t { sum, min, max };

// An input key: a sorted set, or a plain set whose members all have the score 1.
struct Operand {
  const Value* value = nullptr;  // Null if the key does not exist.
  std::size_t position = 0;      // Index of the key in the command.
  double weight = 1;

  std::size_t size() const { return value == nullptr ? 0 : value->elements(); }
  std::optional<double> weighted_score(std::string_view name) const {
    if (value->set.find(name) != nullptr) return weight;
    const double* score = value->sorted.score(name);
    return score == nullptr ? std::nullopt : std::optional(*score * weight);
  }
};

struct Intersection {
  std::vector<Operand> operands = {};
  Aggregate aggregate = Aggregate::sum;
};

constexpr std::size_t kFirstOperand = 3;

void read_operands(Execution& run, Intersection& query) {
  const std::int64_t count = run.integer(kFirstOperand - 1);
  if (count < 1) throw CommandError("ERR at least 1 input key is needed for 'zinterstore' command");
  const std::size_t end = kFirstOperand + static_cast<std::size_t>(count);
  if (end > run.size()) throw CommandError(kSyntaxError);
  for (std::size_t i = kFirstOperand; i < end; ++i) {
    const Entry* entry = run.data.read(run[i]);
    const bool is_set = entry != nullptr && entry->value.type == ValueType::set;
    if (!is_set) run.check_type(entry, ValueType::sorted_set);
    query.operands.push_back({entry == nullptr ? nullptr : &entry->value, i});
  }
}

std::optional<Aggregate> parse_aggregate(std::string_view name) {
  if (equals_lowercase(name, "sum")) return Aggregate::sum;
  if (equals_lowercase(name, "min")) return Aggregate::min;
  if (equals_lowercase(name, "max")) return Aggregate::max;
  return std::nullopt;
}

void read_intersection_options(Execution& run, Intersection& query) {
  for (std::size_t i = kFirstOperand + query.operands.size(); i < run.size(); ++i) {
    if (i + query.operands.size() < run.size() && equals_lowercase(run[i], "weights")) {
      for (Operand& operand : query.operands) {
        const auto weight = parse_double(run[++i]);
        if (!weight) throw CommandError("ERR weight value is not a float");
        operand.weight = *weight;
      }
      continue;
    }
    const bool is_aggregate = i + 1 < run.size() && equals_lowercase(run[i], "aggregate");
    const auto aggregate = is_aggregate ? parse_aggregate(run[++i]) : std::nullopt;
    if (!aggregate) throw CommandError(kSyntaxError);
    query.aggregate = *aggregate;
  }
}

double nan_to_zero(double score) { return std::isnan(score) ? 0.0 : score; }

double combine_scores(Aggregate aggregate, double total, double score) {
  if (aggregate == Aggregate::min) return std::min(total, score);
  if (aggregate == Aggregate::max) return std::max(total, score);
  return nan_to_zero(total + score);
}

SortedSet intersect(Intersection& query) {
  // Floating-point sums depend on the order of their terms. Redis starts with the smallest set.
  std::ranges::sort(query.operands, [](const Operand& a, const Operand& b) {
    return a.size() != b.size() ? a.size() < b.size() : a.position < b.position;
  });
  SortedSet result;
  const Value* const smallest = query.operands.front().value;
  if (smallest == nullptr) return result;
  const auto add_if_in_all = [&](std::string_view name) {
    double total = 0;
    for (std::size_t i = 0; i < query.operands.size(); ++i) {
      const auto score = query.operands[i].weighted_score(name);
      if (!score) return;
      total = i == 0 ? nan_to_zero(*score) : combine_scores(query.aggregate, total, *score);
    }
    result.set(name, total);
  };
  for (std::size_t at = 0; const auto* member = smallest->set.next(at);) {
    add_if_in_all(member->name);
  }
  for (std::size_t i = 0; i < smallest->sorted.size(); ++i) add_if_in_all(smallest->sorted[i].name);
  return result;
}

// Converts the result to a value, in the encoding that its final size requires.
Value encode_result(const SortedSet& set, const EncodingLimits& limits) {
  Value value;
  value.type = ValueType::sorted_set;
  value.large = set.size() > limits.sorted_set_entries;
  for (std::size_t rank = 0; rank < set.size(); ++rank) {
    if (set[rank].name.size() > limits.sorted_set_value) value.large = true;
  }
  for (std::size_t rank = 0; rank < set.size(); ++rank) {
    set_score(value, set[rank].name, set[rank].value, limits);
  }
  return value;
}

void zinterstore(Execution& run) {
  Intersection query;
  read_operands(run, query);
  read_intersection_options(run, query);
  const SortedSet result = intersect(query);
  if (run.data.store(run[1], encode_result(result, run.data.limits()), EventClass::sorted_set,
                     "zinterstore")) {
    run.propagate_verbatim();
  }
  run.number(static_cast<std::int64_t>(result.size()));
}

constexpr CommandSpec kZinterstoreCommands[] = {
    {"zinterstore", -4, kWrites | kDenyOom | kNumKeys, 1, 1, 1, zinterstore},
};

}  // namespace

std::span<const CommandSpec> zinterstore_commands() { return kZinterstoreCommands; }

}  // namespace holdfast::sim::redis
