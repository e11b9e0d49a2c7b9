// Reads typed members of a JSON object and reports errors with their positions.
#pragma once

#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <holdfast/time.h>

#include "scenarios/src/model/enum_names.h"
#include "scenarios/src/model/json/document.h"
#include "scenarios/src/model/json/errors.h"
#include "scenarios/src/model/keys.h"

namespace holdfast::model {

enum class LowerBound : std::uint8_t { any, zero, above_zero };

// Returns true if the value of `key` is one of `words`. Otherwise reports an error.
bool check_choice(const Value& value, std::string_view key, const std::vector<std::string>& words,
                  Errors& errors);

class Fields {
 public:
  // Reports an error if `value` is not an object, has unknown keys or lacks required keys.
  Fields(const Value& value, const ObjectKeys& keys, Errors& errors);

  bool is_object() const { return value_.type == Value::Type::object; }
  const Value& value() const { return value_; }
  const Value* find(std::string_view key) const { return value_.find(key); }
  bool has(std::string_view key) const { return find(key) != nullptr; }
  // Returns the position of the key's value, or of the object if the key is absent.
  const Origin& origin(std::string_view key) const;

  // Reads the value of `key` into `out`, or reports an error if the value is invalid. Leaves `out`
  // unchanged if the key is absent. Numeric bounds are inclusive.
  void read(std::string_view key, std::string& out);
  void read(std::string_view key, bool& out);
  void read(std::string_view key, std::int64_t& out, std::int64_t min, std::int64_t max);
  template <std::integral Integer>
  void read(std::string_view key, Integer& out, std::int64_t min, std::int64_t max) {
    auto wide = static_cast<std::int64_t>(out);
    read(key, wide, min, max);
    out = static_cast<Integer>(wide);
  }
  void read(std::string_view key, double& out, double min, double max);
  void read(std::string_view key, Duration& out, LowerBound min);
  void read(std::string_view key, std::optional<Duration>& out, LowerBound min);
  void read(std::string_view key, std::vector<std::string>& out);
  // Also calls check_known() for each name.
  void read(std::string_view key, std::vector<std::string>& out,
            const std::vector<std::string>& known, std::string_view kind);
  template <typename Enum>
  void read(std::string_view key, auto& out, const EnumNames<Enum>& names) {
    if (!has(key) || !check_choice(*find(key), key, names.words(), errors_)) return;
    const Enum value = *names.find(find(key)->text);
    out = value;
  }

  void error(std::string_view key, std::string message) {
    errors_.add(origin(key), std::move(message));
  }
  template <class First, class... Rest>
  void error(std::string_view key, fmt::format_string<First, Rest...> format, First&& first,
             Rest&&... rest) {
    error(key, fmt::format(format, std::forward<First>(first), std::forward<Rest>(rest)...));
  }

  // Reports `"key" reason` if the key is present and `invalid` is true.
  void reject_if(bool invalid, std::string_view key, std::string_view reason) {
    if (invalid && has(key)) error(key, "\"{}\" {}", key, reason);
  }
  void reject(std::string_view key, std::string_view reason) { reject_if(true, key, reason); }

  Errors& errors() { return errors_; }

 private:
  const Value& value_;
  Errors& errors_;
};

// These functions convert a single value or report an error. `what` names the value in the message.
std::optional<std::string> string_of(const Value& value, std::string_view what, Errors& errors);
std::optional<Duration> duration_of(const Value& value, std::string_view what, LowerBound min,
                                    Errors& errors);
std::vector<std::string> strings_of(const Value& value, std::string_view what, Errors& errors);

// Returns true if `value` is an array. Otherwise reports an error.
bool check_array(const Value& value, std::string_view what, Errors& errors);
// Reports a `noun`, such as "a step", that is not an object with one of `kinds` as a key.
void report_unknown_kind(const Value& value, std::string_view noun,
                         const std::vector<std::string>& kinds, Errors& errors);
// Checks that `object`, the section `what`, has at least `min` members and that their keys are
// valid names. Returns false if it is not an object.
bool check_named_members(const Value& object, std::string_view what, std::size_t min,
                         Errors& errors);
// Checks the name of a process or resource. A live run uses such names as file names.
void check_name(std::string_view name, const Origin& origin, Errors& errors);
// Returns true if `name` is in `known`. Otherwise reports an unknown `kind`, such as "server".
bool check_known(std::string_view name, const std::vector<std::string>& known,
                 std::string_view kind, const Origin& origin, Errors& errors);

}  // namespace holdfast::model
