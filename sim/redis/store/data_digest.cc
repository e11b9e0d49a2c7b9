#include "sim/redis/store/data_digest.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "sim/redis/text/float_text.h"

namespace holdfast::sim::redis {
namespace {

std::string_view bytes_of(const Sha1Digest& digest) {
  return {reinterpret_cast<const char*>(digest.data()), digest.size()};
}

// Adds bytes so that the order of additions does not matter (xorDigest in Redis).
void add_unordered(Sha1Digest& digest, std::string_view bytes) {
  const Sha1Digest added = sha1(bytes);
  for (std::size_t i = 0; i < digest.size(); ++i) digest[i] ^= added[i];
}

// Adds bytes so that the order of additions matters (mixDigest in Redis).
void add_ordered(Sha1Digest& digest, std::string_view bytes) {
  add_unordered(digest, bytes);
  digest = sha1(bytes_of(digest));
}

void add_number(Sha1Digest& digest, int number) {
  const char bytes[] = {0, 0, 0, static_cast<char>(number)};
  add_ordered(digest, {bytes, sizeof(bytes)});
}

int type_number(ValueType type) {
  switch (type) {
    case ValueType::list:
      return 1;
    case ValueType::set:
      return 2;
    case ValueType::sorted_set:
      return 3;
    case ValueType::hash:
      return 4;
    case ValueType::stream:
      return 6;
    default:
      return 0;
  }
}

void add_pair(Sha1Digest& digest, std::string_view name, std::string_view value) {
  Sha1Digest pair{};
  add_ordered(pair, name);
  add_ordered(pair, value);
  add_unordered(digest, bytes_of(pair));
}

void add_value(Sha1Digest& digest, const Value& value) {
  switch (value.type) {
    case ValueType::list:
      for (std::size_t i = 0; i < value.list.size(); ++i) add_ordered(digest, value.list[i]);
      return;
    case ValueType::set:
      for (std::size_t at = 0; const StringSet::Member* member = value.set.next(at);) {
        add_unordered(digest, member->name);
      }
      return;
    case ValueType::hash:
      for (std::size_t at = 0; const FieldTable::Member* field = value.fields.next(at);) {
        add_pair(digest, field->name, field->value);
      }
      return;
    case ValueType::sorted_set:
      for (std::size_t i = 0; i < value.sorted.size(); ++i) {
        add_pair(digest, value.sorted[i].name, format_score(value.sorted[i].value, false));
      }
      return;
    case ValueType::stream:
      for (const StreamEntry& entry : value.stream.entries) {
        std::string id = stream_id_text(entry.id);
        add_ordered(digest, id.replace(id.find('-'), 1, "."));
        for (const std::string& word : entry.words) add_ordered(digest, word);
      }
      return;
    default:
      return add_ordered(digest, value.text);
  }
}

// Adds the key's type, its value and whether it has a TTL.
void add_entry(Sha1Digest& digest, const Entry& entry) {
  add_number(digest, type_number(entry.value.type));
  add_value(digest, entry.value);
  if (entry.deadline_ms != kNoDeadline) add_unordered(digest, "!!expire!!");
}

}  // namespace

Sha1Digest digest_of_value(const Entry& entry) {
  Sha1Digest digest{};
  add_entry(digest, entry);
  return digest;
}

Sha1Digest digest_of_data(const Databases& databases) {
  Sha1Digest whole{};
  for (int number = 0; number < databases.in_use(); ++number) {
    if (databases[number].present() == 0) continue;
    add_number(whole, number);
    databases[number].each([&whole](const Entry& entry) {
      Sha1Digest digest{};
      add_ordered(digest, entry.name);
      add_entry(digest, entry);
      add_unordered(whole, bytes_of(digest));
    });
  }
  return whole;
}

}  // namespace holdfast::sim::redis
