#include "sim/redis/store/value.h"

#include <algorithm>
#include <array>

#include "sim/redis/text/integer_text.h"

namespace holdfast::sim::redis {

std::string_view type_name(ValueType type) {
  constexpr std::array<std::string_view, 7> kNames = {"none", "string", "hash",  "list",
                                                      "set",  "zset",   "stream"};
  return kNames[static_cast<std::size_t>(type)];
}

std::size_t Value::elements() const {
  switch (type) {
    case ValueType::hash:
      return fields.size();
    case ValueType::list:
      return list.size();
    case ValueType::set:
      return set.size();
    case ValueType::sorted_set:
      return sorted.size();
    case ValueType::stream:
      return stream.entries.size();
    default:
      return 0;
  }
}

std::vector<ValuePart> Value::members() const {
  std::vector<ValuePart> all;
  if (type == ValueType::string) all.push_back({"", text});
  for (std::size_t i = 0; i < list.size(); ++i) all.push_back({std::string(list[i]), ""});
  for (std::size_t at = 0; const auto* member = set.next(at);) all.push_back({member->name, ""});
  for (std::size_t at = 0; const auto* field = fields.next(at);) {
    all.push_back({field->name, field->value});
  }
  for (std::size_t i = 0; i < sorted.size(); ++i) {
    all.push_back({sorted[i].name, std::to_string(sorted[i].value)});
  }
  for (const StreamEntry& entry : stream.entries) all.push_back({stream_id_text(entry.id), ""});
  return all;
}

void Value::copy_from(const Value& other) {
  type = other.type;
  large = other.large;
  text.assign(other.text);
  list.copy_from(other.list);
  fields.copy_from(other.fields);
  field_deadlines.copy_from(other.field_deadlines);
  set.copy_from(other.set);
  sorted.copy_from(other.sorted);
  stream = other.stream;
}

bool Value::equals(const Value& other) const {
  if (type != other.type || text != other.text || list.size() != other.list.size()) return false;
  for (std::size_t i = 0; i < list.size(); ++i) {
    if (list[i] != other.list[i]) return false;
  }
  return fields.equals(other.fields) && set.equals(other.set) && sorted.equals(other.sorted) &&
         stream == other.stream && field_deadlines.equals(other.field_deadlines);
}

bool set_field(Value& hash, std::string_view name, std::string_view value,
               const EncodingLimits& limits) {
  const bool is_new = hash.fields.set(name, value);
  const bool too_long = std::max(name.size(), value.size()) > limits.hash_value;
  if (too_long || hash.fields.size() > limits.hash_entries) hash.large = true;
  return is_new;
}

bool add_member(Value& set, std::string_view member, const EncodingLimits& limits) {
  if (!set.set.set(member, true)) return false;
  set.large = set.large || set.set.size() > limits.set_integers || !parse_integer(member);
  return true;
}

std::vector<std::string_view> members_in_order(const Value& set) {
  std::vector<std::string_view> members;
  members.reserve(set.set.size());
  for (std::size_t at = 0; const StringSet::Member* member = set.set.next(at);) {
    members.push_back(member->name);
  }
  if (set.large) return members;
  std::sort(members.begin(), members.end(), [](std::string_view left, std::string_view right) {
    return *parse_integer(left) < *parse_integer(right);
  });
  return members;
}

}  // namespace holdfast::sim::redis
