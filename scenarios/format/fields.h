// Reads typed members of a JSON object and reports errors with their positions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <holdfast/time.h>

#include "scenarios/format/document.h"
#include "scenarios/format/enum_names.h"
#include "scenarios/format/errors.h"
#include "scenarios/format/keys.h"

namespace holdfast::scenario {

enum class LowerBound : std::uint8_t { any, zero, above_zero };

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
  void read(std::string_view key, double& out, double min, double max);
  void read(std::string_view key, Duration& out, LowerBound min);
  void read(std::string_view key, std::optional<Duration>& out, LowerBound min);
  void read(std::string_view key, std::vector<std::string>& out);
  template <typename Enum>
  void read(std::string_view key, Enum& out, const EnumNames<Enum>& names) {
    const Value* value = find(key);
    if (value == nullptr) return;
    if (const auto index = read_enum(key, *value, names.words())) out = names.value(*index);
  }
  template <typename Enum>
  void read(std::string_view key, std::optional<Enum>& out, const EnumNames<Enum>& names) {
    if (!has(key)) return;
    Enum value = {};
    read(key, value, names);
    out = value;
  }

  void error(std::string_view key, std::string message) {
    errors_.add(origin(key), std::move(message));
  }
  Errors& errors() { return errors_; }

 private:
  std::optional<std::size_t> read_enum(std::string_view key, const Value& value,
                                       const std::vector<std::string>& words);

  const Value& value_;
  Errors& errors_;
};

// These functions convert a single value or report an error. `what` names the value in the message.
std::optional<std::string> string_of(const Value& value, std::string_view what, Errors& errors);
std::optional<Duration> duration_of(const Value& value, std::string_view what, LowerBound min,
                                    Errors& errors);
std::vector<std::string> strings_of(const Value& value, std::string_view what, Errors& errors);

// Checks that `object`, the section `what`, has at least `min` members and that their keys are
// valid names. Returns false if it is not an object.
bool check_named_members(const Value& object, std::string_view what, std::size_t min,
                         Errors& errors);
// Returns true if `name` is in `known`. Otherwise reports an unknown `kind`, such as "server".
bool check_known(std::string_view name, const std::vector<std::string>& known,
                 std::string_view kind, const Origin& origin, Errors& errors);

}  // namespace holdfast::scenario
