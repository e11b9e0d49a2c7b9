// The words for findings: properties, causes and design limits. Each is one row in vocabulary/, and
// everything here is generated from those rows.
//
// To add a property, such as "a release takes at most a second":
//
// 1. Add a row to properties.def, which is sorted by severity. Choose the position with care,
//    because an `accept` entry does not cover harm that is worse than the one it names.
//
//      PROPERTY(quick_release, "quick-release",
//        .meaning = "A release took over 1 s.", .harm = "a slow release")
//
// 2. Define its function in a new file in properties/. The rule must hold for every correct lock,
//    so it names the conditions under which it applies, and does not inspect the faults itself.
//    context.h and index/timeline.h show what it can read. Without `harmed`, it finds a weakness.
//
//      void holdfast::check::check_quick_release(CheckContext& context) {
//        for (const GrantIndex index : context.timeline.acquired) {
//          const Grant& grant = context.grant(index);
//          const Interval call{grant.release_called.at, grant.release_returned.at};
//          if (call.length() > kSecond && context.has(contract::kUndisturbed, grant, call)) {
//            context.add_violation_of_call(index, LockCall::release, grant.release_called,
//                                          grant.release_returned)
//                .harmed = Property::quick_release;
//          }
//        }
//        context.finish(context.timeline.acquired.empty() ? "no client acquired a lock" : "");
//      }
//
// 3. Add a mistake that violates it to tests/fixtures/locks/one_mistake.py, and a test to
//    tests/program/verdicts/properties_test.py, which runs that lock with and without the mistake.
// 4. Run tests/support/vocabulary.py for the documentation and the schema, and
//    holdfast_reports_test with HOLDFAST_UPDATE_GOLDEN=1 for the expected reports.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::check {

#define HOLDFAST_ENUMERATOR(id, ...) id,

enum class Property : std::uint8_t {
#define PROPERTY HOLDFAST_ENUMERATOR
#include "reports/check/vocabulary/rows.def"
  none
};

enum class Cause : std::uint8_t {
  none,
#define CAUSE HOLDFAST_ENUMERATOR
#define CHECKED_CAUSE HOLDFAST_ENUMERATOR
#include "reports/check/vocabulary/rows.def"
};

// Why harm is no bug: a tolerated cause or a design limit. A greater value is a better excuse.
enum class Excuse : std::uint8_t {
  none,
#define EXCUSE HOLDFAST_ENUMERATOR
#include "reports/check/vocabulary/rows.def"
};
constexpr bool is_design_limit(Excuse excuse) { return excuse >= Excuse::pause; }

// A *check* is a row with a function that looks at every run: a property or a checked cause. The
// properties come first, with the values that they have in Property.
enum class Check : std::uint8_t {
#define PROPERTY HOLDFAST_ENUMERATOR
#define CHECKED_CAUSE HOLDFAST_ENUMERATOR
#include "reports/check/vocabulary/rows.def"
};

#undef HOLDFAST_ENUMERATOR

inline constexpr std::array kBySeverity{
#define PROPERTY(id, ...) Check::id,
#define CHECKED_CAUSE PROPERTY
#include "reports/check/vocabulary/rows.def"
};
inline constexpr std::size_t kChecks = kBySeverity.size();

// Returns Property::none for a checked cause.
constexpr Property property_of(Check check) {
  return std::min(static_cast<Property>(check), Property::none);
}

// A check function calls add_violation() for each violation that it finds, and then finish().
class CheckContext;
#define PROPERTY(id, ...) void check_##id(CheckContext& context);
#define CHECKED_CAUSE PROPERTY

#include "reports/check/vocabulary/rows.def"

// What a history must contain for a check. See history::Evidence. Every history has the calls.
enum Requirement : std::uint8_t {
  kServerKeys = 1,
  kLeaseEvents = 2,
  kAccessLog = 4,
  kDeclaration = 8,  // A guarded resource must list the property in `checked_by`.
  kDriver = 16,      // Some client's lock must be an external library.
  kApplication = 32,
};

// Extends and a watchdog's commands are renewals. `hold` is the time between the calls.
enum class LockCall : std::uint8_t {
  acquire,
  renewal,
  release,
  reentry,
  hold,
  background,
  unknown
};
inline constexpr std::array kCallNames{"acquire", "renewal",    "release", "reentry",
                                       "hold",    "background", "unknown"};
inline std::string_view name(LockCall call) { return kCallNames.at(static_cast<unsigned>(call)); }

// A row of any of the three lists.
struct Entry {
  std::string_view name;         // The spelling in files and reports.
  std::string_view meaning;      // What went wrong, in complete sentences.
  std::string_view remedy = {};  // See report::remedy_for().
  // A noun phrase for use in a sentence: what a check has found, or the fault of a design limit.
  std::string_view harm = {};
  int requirements = 0;  // A bit set of Requirement values.
  // The application itself suffers the harm. Reports lead with these properties.
  bool is_felt = false;
  LockCall usual_call = LockCall::acquire;  // The call that makes the mistake.

  bool needs(Requirement requirement) const { return (requirements & requirement) != 0; }
};

struct CheckInfo : Entry {
  Check id;
  void (*find)(CheckContext&);
};

std::span<const CheckInfo> all_checks();  // In the order of Check.
std::vector<std::string> all_names();     // Of all three lists.

// Return the row of a value. Throw std::out_of_range if it has none, like `none`.
const CheckInfo& info(Check check);
const Entry& info(Cause cause);
const Entry& info(Excuse excuse);
inline std::string_view name(Check check) { return info(check).name; }

// Returns true if a violation of the check means that guarded data is wrong.
inline bool is_damage(Check check) {
  return info(check).needs(kAccessLog) || info(check).needs(kDeclaration) ||
         check == Check::final_data;
}

// Returns the numeric value of the check with this name, or else kChecks.
std::size_t find_check(std::string_view name);

}  // namespace holdfast::check
