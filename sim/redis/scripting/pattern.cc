#include "sim/redis/scripting/pattern.h"

#include <array>
#include <cctype>
#include <utility>

namespace holdfast::sim::redis {

namespace {

using CharSet = std::bitset<256>;
using PartKind = PatternPart::Kind;

std::size_t byte_of(char character) { return static_cast<unsigned char>(character); }

// Returns the characters of a class such as %a or %d. Any other escaped character matches itself.
CharSet parse_class(char name) {
  struct CharClass {
    char name;
    int (*has)(int character);
  };
  constexpr CharClass kClasses[] = {
      {'a', std::isalpha},  {'c', std::iscntrl},
      {'d', std::isdigit},  {'l', std::islower},
      {'p', std::ispunct},  {'s', std::isspace},
      {'u', std::isupper},  {'w', std::isalnum},
      {'x', std::isxdigit}, {'z', [](int character) { return character == 0 ? 1 : 0; }}};
  const int byte = static_cast<unsigned char>(name);
  CharSet characters;
  for (const CharClass& one : kClasses) {
    if (one.name != std::tolower(byte)) continue;
    for (int i = 0; i < 256; ++i) characters[static_cast<std::size_t>(i)] = one.has(i) != 0;
    return std::isupper(byte) != 0 ? ~characters : characters;
  }
  return characters.set(byte_of(name));
}

// Parses the text between [ and ].
CharSet parse_set(std::string_view set) {
  const bool inverted = set.starts_with('^');
  CharSet characters;
  for (std::size_t i = inverted ? 1 : 0; i < set.size(); ++i) {
    if (set[i] == '%' && i + 1 < set.size()) {
      characters |= parse_class(set[++i]);
    } else if (i + 2 < set.size() && set[i + 1] == '-') {
      for (std::size_t one = byte_of(set[i]); one <= byte_of(set[i + 2]); ++one) {
        characters.set(one);
      }
      i += 2;
    } else {
      characters.set(byte_of(set[i]));
    }
  }
  return inverted ? ~characters : characters;
}

class PatternReader {
 public:
  explicit PatternReader(std::string_view text) : text_(text) {}

  bool at_end() const { return text_.empty(); }

  PatternPart next() {
    if (text_ == "$") return take(1), PatternPart{PartKind::end_anchor};
    if (text_.front() == '(') return opened();
    if (text_.front() == ')') return closed();
    const char name = text_.front() == '%' && text_.size() > 1 ? text_[1] : '\0';
    if (name == 'b') return balanced();
    if (name == 'f') {
      take(2);
      PatternPart part =
          text_.starts_with('[') ? single_character() : PatternPart{PartKind::invalid};
      if (part.kind == PartKind::character) part.kind = PartKind::frontier;
      return part;
    }
    if (name >= '0' && name <= '9') return back_reference();
    PatternPart part = single_character();
    const bool repeats = !text_.empty() && std::string_view("*+-?").find(text_[0]) < 4;
    if (part.kind == PartKind::character && repeats) part.repeat = take(1).front();
    return part;
  }

 private:
  std::string_view take(std::size_t count) {
    const std::string_view taken = text_.substr(0, count);
    text_.remove_prefix(taken.size());
    return taken;
  }

  PatternPart opened() {
    take(1);
    if (captures_ == kMaxCaptures) return {PartKind::invalid};
    const bool is_position = text_.starts_with(')');
    if (is_position) take(1);
    open_[captures_] = !is_position;
    return {.kind = is_position ? PartKind::position_capture : PartKind::open,
            .number = captures_++};
  }

  PatternPart closed() {  // Closes the innermost open capture.
    take(1);
    for (std::size_t i = captures_; i-- > 0;) {
      if (std::exchange(open_[i], false)) return {.kind = PartKind::close, .number = i};
    }
    return {PartKind::invalid};
  }

  PatternPart back_reference() {
    const std::size_t number = byte_of(take(2)[1]) - std::size_t{'1'};  // %0 wraps and is rejected.
    if (number >= captures_ || open_[number]) return {PartKind::invalid};
    return {.kind = PartKind::back_reference, .number = number};
  }

  PatternPart balanced() {
    const std::string_view all = take(4);
    if (all.size() < 4) return {PartKind::invalid};
    return {.kind = PartKind::balanced, .from = all[2], .to = all[3]};
  }

  PatternPart single_character() {
    const char first = take(1).front();
    if (first == '.') return {.characters = CharSet().set()};
    if (first == '[') return set();
    if (first != '%') return {.characters = CharSet().set(byte_of(first))};
    if (text_.empty()) return {PartKind::invalid};
    return {.characters = parse_class(take(1).front())};
  }

  // Parses a set. A ']' in the first position is a literal.
  PatternPart set() {
    std::size_t end = text_.starts_with('^') ? 1 : 0;
    do {
      if (end >= text_.size()) return {PartKind::invalid};
      end += text_[end] == '%' && end + 1 < text_.size() ? 2 : 1;
    } while (end >= text_.size() || text_[end] != ']');
    const CharSet characters = parse_set(take(end));
    take(1);
    return {.characters = characters};
  }

  std::string_view text_;
  std::size_t captures_ = 0;
  std::array<bool, kMaxCaptures> open_ = {};
};

}  // namespace

std::vector<PatternPart> read_pattern(std::string_view pattern) {
  std::vector<PatternPart> parts;
  PatternReader reader(pattern);
  while (!reader.at_end()) {
    parts.push_back(reader.next());
    if (parts.back().kind == PartKind::invalid) break;
  }
  return parts;
}

}  // namespace holdfast::sim::redis
