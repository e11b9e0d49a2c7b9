#include "sim/redis/persistence/dump_payload.h"

#include <bit>
#include <cmath>
#include <utility>

namespace holdfast::sim::redis {

namespace {

// The type codes in Redis's rdb.h. Code 5 is RDB_TYPE_ZSET_2, with binary scores.
constexpr std::pair<ValueType, unsigned> kRdbTypes[] = {
    {ValueType::string, 0}, {ValueType::list, 1},       {ValueType::set, 2},
    {ValueType::hash, 4},   {ValueType::sorted_set, 5},
};

class RdbWriter {
 public:
  void byte(unsigned value) { text_.push_back(static_cast<char>(value & 0xffU)); }
  void little_endian(std::uint64_t value) {
    for (unsigned shift = 0; shift < 64; shift += 8) byte(static_cast<unsigned>(value >> shift));
  }
  void size(std::size_t value) {
    constexpr unsigned kFourteenBits = 0x40;
    constexpr unsigned kEightBytes = 0x81;
    if (value < 0x40) return byte(static_cast<unsigned>(value));
    if (value < 0x4000) {
      byte(kFourteenBits | static_cast<unsigned>(value >> 8));
      return byte(static_cast<unsigned>(value));
    }
    byte(kEightBytes);
    for (unsigned shift = 64; shift > 0; shift -= 8) {
      byte(static_cast<unsigned>(std::uint64_t{value} >> (shift - 8)));
    }
  }
  void string(std::string_view value) {
    size(value.size());
    text_.append(value);
  }
  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

void write_value(RdbWriter& file, const Value& value) {
  if (value.type == ValueType::string) return file.string(value.text);
  file.size(value.elements());
  switch (value.type) {
    case ValueType::list:
      for (std::size_t i = 0; i < value.list.size(); ++i) file.string(value.list[i]);
      return;
    case ValueType::set:
      for (std::size_t at = 0; const StringSet::Member* member = value.set.next(at);) {
        file.string(member->name);
      }
      return;
    case ValueType::hash:
      for (std::size_t at = 0; const FieldTable::Member* field = value.fields.next(at);) {
        file.string(field->name);
        file.string(field->value);
      }
      return;
    default:
      for (std::size_t rank = 0; rank < value.sorted.size(); ++rank) {
        file.string(value.sorted[rank].name);
        file.little_endian(std::bit_cast<std::uint64_t>(value.sorted[rank].value));
      }
  }
}

constexpr unsigned kVersion = 10;
constexpr std::size_t kFooter = 10;  // A 2-byte version and an 8-byte checksum.

// Computes Redis's CRC-64 (Jones polynomial, least significant bit first).
std::uint64_t checksum(std::string_view bytes) {
  constexpr std::uint64_t kPolynomial = 0x95ac9329ac4bc9b5ULL;
  std::uint64_t sum = 0;
  for (const char byte : bytes) {
    sum ^= static_cast<unsigned char>(byte);
    for (int bit = 0; bit < 8; ++bit) sum = (sum >> 1) ^ ((sum & 1) != 0 ? kPolynomial : 0);
  }
  return sum;
}

class RdbReader {
 public:
  explicit RdbReader(std::string_view text) : rest_(text) {}

  bool good() const { return good_; }
  bool at_end() const { return good_ && rest_.empty(); }
  std::uint64_t number(std::size_t bytes, bool big_endian = false) {
    std::uint64_t value = 0;
    const std::string_view text = take(bytes);
    for (std::size_t i = 0; i < text.size(); ++i) {
      const std::size_t place = big_endian ? text.size() - 1 - i : i;
      value |= std::uint64_t{static_cast<unsigned char>(text[i])} << (8 * place);
    }
    return value;
  }
  std::size_t size() {
    const auto first = static_cast<unsigned>(number(1));
    if (first < 0x40) return first;
    if (first < 0x80) return (first & 0x3fU) << 8 | static_cast<unsigned>(number(1));
    if (first == 0x80) return number(4, true);
    if (first == 0x81) return number(8, true);
    good_ = false;
    return 0;
  }
  std::string string() {
    const auto first = rest_.empty() ? 0U : static_cast<unsigned char>(rest_.front());
    if (first < 0xc0) return std::string(take(size()));
    number(1);
    if (first > 0xc2) good_ = false;  // LZF compression is not supported.
    if (!good_) return {};
    if (first == 0xc0) return std::to_string(static_cast<std::int8_t>(number(1)));
    if (first == 0xc1) return std::to_string(static_cast<std::int16_t>(number(2)));
    return std::to_string(static_cast<std::int32_t>(number(4)));
  }
  double score() {
    const auto value = std::bit_cast<double>(number(8));
    good_ = good_ && !std::isnan(value);  // NaN is not a valid score.
    return good_ ? value : 0;
  }

 private:
  std::string_view take(std::size_t bytes) {
    good_ = good_ && bytes <= rest_.size();
    if (!good_) return {};
    const std::string_view taken = rest_.substr(0, bytes);
    rest_.remove_prefix(bytes);
    return taken;
  }

  std::string_view rest_;
  bool good_ = true;
};

ValueType type_of(std::uint64_t code) {
  for (const auto& [type, known] : kRdbTypes) {
    if (known == code) return type;
  }
  return ValueType::none;
}

void read_element(RdbReader& file, const EncodingLimits& limits, Value& value) {
  const std::string name = file.string();
  switch (value.type) {
    case ValueType::list:
      return value.list.push_back(name);
    case ValueType::set:
      add_member(value, name, limits);
      return;
    case ValueType::hash:
      set_field(value, name, file.string(), limits);
      return;
    default:
      value.sorted.set(name, file.score());
      if (name.size() > limits.sorted_set_value ||
          value.sorted.size() > limits.sorted_set_entries) {
        value.large = true;
      }
  }
}

}  // namespace

std::string dump_value(const Value& value) {
  RdbWriter payload;
  for (const auto& [type, code] : kRdbTypes) {
    if (type == value.type) payload.byte(code);
  }
  write_value(payload, value);
  payload.byte(kVersion);
  payload.byte(0);
  payload.little_endian(checksum(payload.text()));
  return payload.text();
}

RestoreResult restore_value(std::string_view payload, const EncodingLimits& limits, Value& value) {
  if (payload.size() <= kFooter) return RestoreResult::corrupt;
  RdbReader footer(payload.substr(payload.size() - kFooter));
  const bool known = footer.number(2) <= kVersion;
  const std::uint64_t sum = footer.number(8);
  const bool whole = sum == 0 || sum == checksum(payload.substr(0, payload.size() - 8));
  if (!known || !whole) return RestoreResult::corrupt;
  RdbReader file(payload.substr(0, payload.size() - kFooter));
  value.type = type_of(file.number(1));
  if (value.type == ValueType::none) return RestoreResult::unsupported_encoding;
  if (value.type == ValueType::string) {
    value.text = file.string();
    return file.at_end() ? RestoreResult::ok : RestoreResult::unsupported_encoding;
  }
  for (std::size_t left = file.size(); left > 0 && file.good(); --left) {
    read_element(file, limits, value);
  }
  const bool good = file.at_end() && value.elements() > 0;
  return good ? RestoreResult::ok : RestoreResult::unsupported_encoding;
}

}  // namespace holdfast::sim::redis
