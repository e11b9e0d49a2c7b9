// BITFIELD: a string as an array of integers of any width. Bit 0 is the highest of the first byte.
#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "sim/core/wide_integer.h"
#include "sim/redis/commands/command.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

namespace {

constexpr std::int64_t kMostBits = std::int64_t{512} << 23;  // of proto-max-bulk-len's default

// What happens to a result that does not fit.
enum class Overflow : std::uint8_t { wrap, saturate, fail };

struct Field {
  bool is_signed = false;
  int bits = 0;
  std::int64_t offset = 0;

  Signed128 least() const { return is_signed ? -(Signed128{1} << (bits - 1)) : 0; }
  Signed128 largest() const { return least() + (Signed128{1} << bits) - 1; }
  bool holds(Signed128 value) const { return value >= least() && value <= largest(); }
  std::size_t end() const { return static_cast<std::size_t>((offset + bits + 7) / 8); }  // in bytes

  // The value that the lowest bits of `value` are here.
  Signed128 wrap(Signed128 value) const {
    const Signed128 count = Signed128{1} << bits;
    const Signed128 low = value & (count - 1);
    return low > largest() ? low - count : low;
  }
  // Behind the text's end are zeros.
  Signed128 read(std::string_view text) const {
    Signed128 value = 0;
    for (std::int64_t at = offset; at < offset + bits; ++at) {
      const auto byte = static_cast<std::size_t>(at / 8);
      const unsigned eight = byte < text.size() ? static_cast<unsigned char>(text[byte]) : 0U;
      value = value << 1 | (eight >> (7 - at % 8) & 1U);
    }
    return wrap(value);
  }
  void write(std::string& text, Signed128 value) const {
    for (std::int64_t at = offset + bits - 1; at >= offset; --at, value >>= 1) {
      const auto mask = static_cast<unsigned char>(0x80U >> (at % 8));
      char& byte = text[static_cast<std::size_t>(at / 8)];
      const auto before = static_cast<unsigned char>(byte);
      byte = static_cast<char>((value & 1) != 0 ? before | mask : before & ~mask);
    }
  }
};

struct FieldUse {
  enum class Kind : std::uint8_t { get, set, increment };
  Kind kind = Kind::get;
  Field field = {};
  std::int64_t operand = 0;
  Overflow overflow = Overflow::wrap;

  // What is to be written; for SET of an unsigned field a negative number is a very large one.
  Signed128 result(Signed128 old) const {
    if (kind == Kind::increment) return old + operand;
    return field.is_signed ? Signed128{operand} : Signed128{static_cast<std::uint64_t>(operand)};
  }
};

// "i16", "u8".
bool read_type(Execution& run, std::string_view word, Field& field) {
  const auto bits = word.empty() ? std::nullopt : parse_integer(word.substr(1));
  field.is_signed = word.starts_with('i');
  const std::int64_t most = field.is_signed ? 64 : 63;
  if ((field.is_signed || word.starts_with('u')) && bits && *bits >= 1 && *bits <= most) {
    field.bits = static_cast<int>(*bits);
    return true;
  }
  run.error(
      "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but "
      "i64 is.");
  return false;
}

// In bits, or behind a # in fields of this width.
bool read_place(Execution& run, std::string_view word, Field& field) {
  const bool counts_fields = word.starts_with('#');
  const auto number = parse_integer(counts_fields ? word.substr(1) : word);
  const std::int64_t unit = counts_fields ? field.bits : 1;
  if (number && *number >= 0 && *number <= (kMostBits - 1) / unit) {
    field.offset = *number * unit;
    return true;
  }
  run.error("ERR bit offset is not an integer or out of range");
  return false;
}

bool read_overflow(Execution& run, std::string_view word, Overflow& overflow) {
  if (same_word(word, "wrap")) {
    overflow = Overflow::wrap;
  } else if (same_word(word, "sat")) {
    overflow = Overflow::saturate;
  } else if (same_word(word, "fail")) {
    overflow = Overflow::fail;
  } else {
    run.error("ERR Invalid OVERFLOW type specified");
    return false;
  }
  return true;
}

// [GET type offset] [SET type offset value] [INCRBY type offset increment] [OVERFLOW how] ...
bool read_uses(Execution& run, std::vector<FieldUse>& uses) {
  Overflow overflow = Overflow::wrap;
  for (std::size_t i = 2; i < run.size();) {
    const std::size_t more = run.size() - 1 - i;
    if (same_word(run[i], "overflow") && more >= 1) {
      if (!read_overflow(run, run[i + 1], overflow)) return false;
      i += 2;
      continue;
    }
    FieldUse use;
    use.overflow = overflow;
    if (same_word(run[i], "set")) use.kind = FieldUse::Kind::set;
    if (same_word(run[i], "incrby")) use.kind = FieldUse::Kind::increment;
    const bool reads = use.kind == FieldUse::Kind::get;
    const std::size_t takes = reads ? 2 : 3;
    if ((reads && !same_word(run[i], "get")) || more < takes) {
      run.syntax_error();
      return false;
    }
    if (!read_type(run, run[i + 1], use.field)) return false;
    if (!read_place(run, run[i + 2], use.field)) return false;
    if (!reads && !run.integer(i + 3, use.operand)) return false;
    uses.push_back(use);
    i += takes + 1;
  }
  return true;
}

// Changes the text, and answers. False: the overflow forbade it.
bool apply(const FieldUse& use, std::string& text, Reply& answer) {
  const Signed128 old = use.field.read(text);
  Signed128 value = use.result(old);
  if (!use.field.holds(value)) {
    if (use.overflow == Overflow::fail) return false;
    const Signed128 nearest = value < 0 ? use.field.least() : use.field.largest();
    value = use.overflow == Overflow::wrap ? use.field.wrap(value) : nearest;
  }
  use.field.write(text, value);
  const bool tells_old = use.kind == FieldUse::Kind::set;
  answer = Reply::number(static_cast<std::int64_t>(tells_old ? old : value));
  return true;
}

void bitfield(Execution& run) {
  std::vector<FieldUse> uses;
  if (!read_uses(run, uses)) return;
  std::size_t end = 0;
  for (const FieldUse& use : uses) {
    if (use.kind != FieldUse::Kind::get) end = std::max(end, use.field.end());
  }
  if (end > 0 && (run.spec.flags & kWrites) == 0) {
    return run.error("ERR BITFIELD_RO only supports the GET subcommand");
  }
  Entry* entry = nullptr;
  const bool found = end > 0 ? run.find(run[1], ValueType::string, entry)
                             : run.read(run[1], ValueType::string, entry);
  if (!found) return;
  std::string text = entry == nullptr ? std::string() : entry->value.text;
  const bool grows = text.size() < end;
  if (grows) text.resize(end);
  std::int64_t changes = 0;
  run.array();
  for (const FieldUse& use : uses) {
    Reply& answer = run.reply.elements.emplace_back();
    const Signed128 old = use.field.read(text);
    if (use.kind == FieldUse::Kind::get) {
      answer = Reply::number(static_cast<std::int64_t>(old));
    } else if (apply(use, text, answer) && (grows || use.field.read(text) != old)) {
      ++changes;
    }
  }
  if (changes == 0 && !grows) return;
  if (entry == nullptr) entry = &run.data.put(run[1], {}, kNoDeadline);
  run.data.change_text(*entry, text, Value::Form::raw);
  if (changes == 0) return;  // the master's string has grown, and nobody hears of it
  run.data.touched(*entry, EventClass::string, "setbit");
  run.changed_as_said(changes);
}

constexpr CommandSpec kBitfieldCommands[] = {
    {"bitfield", -2, kWrites | kGrows, 1, 1, 1, bitfield},
    {"bitfield_ro", -2, kReads | kFast, 1, 1, 1, bitfield},
};

}  // namespace

std::span<const CommandSpec> bitfield_commands() { return kBitfieldCommands; }

}  // namespace holdfast::sim::redis
