// Maps enumerators to and from their names in scenario files.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <holdfast/observer.h>

#include "scenarios/format/model.h"

namespace holdfast::scenario {

template <typename Enum>
class EnumNames {
 public:
  EnumNames(std::initializer_list<std::pair<std::string_view, Enum>> pairs) {
    for (const auto& [word, value] : pairs) {
      words_.emplace_back(word);
      values_.push_back(value);
    }
  }
  const std::vector<std::string>& words() const { return words_; }
  Enum value(std::size_t index) const { return values_[index]; }
  std::optional<Enum> find(std::string_view word) const {
    const auto found = std::find(words_.begin(), words_.end(), word);
    if (found == words_.end()) return std::nullopt;
    return values_[static_cast<std::size_t>(found - words_.begin())];
  }
  const std::string& word(Enum value) const {
    const auto found = std::find(values_.begin(), values_.end(), value);
    return words_[static_cast<std::size_t>(found - values_.begin())];
  }

 private:
  std::vector<std::string> words_;
  std::vector<Enum> values_;
};

const EnumNames<Persistence>& persistence_names();
const EnumNames<RedisVersion>& version_names();
const EnumNames<Failpoint>& failpoint_names();
const EnumNames<ThreadRole>& thread_role_names();
const EnumNames<LockSpec::Algorithm>& algorithm_names();
const EnumNames<Wake>& wake_names();
const EnumNames<ValidityRule>& validity_rule_names();
const EnumNames<TokenKind>& token_kind_names();
const EnumNames<ProtocolClock>& protocol_clock_names();
const EnumNames<Step::OnFailure>& on_failure_names();
const EnumNames<PartitionMode>& partition_mode_names();
const EnumNames<Direction>& direction_names();
const EnumNames<Expectation>& expectation_names();
const EnumNames<AcquireOutcome>& acquire_outcome_names();
const EnumNames<ReleaseOutcome>& release_outcome_names();

// Returns the invariant names that "expect" and "violates" accept.
std::vector<std::string> invariant_names();
// Returns the invariant names that "checked_by" accepts.
std::vector<std::string> workload_invariant_names();

}  // namespace holdfast::scenario
