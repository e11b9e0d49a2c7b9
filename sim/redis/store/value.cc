#include "sim/redis/store/value.h"

#include <array>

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

}  // namespace holdfast::sim::redis
