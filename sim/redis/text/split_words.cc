#include "sim/redis/text/split_words.h"

#include <charconv>
#include <string>

namespace holdfast::sim::redis {
namespace {

bool is_white_space(char character) {
  return character == ' ' || (character >= '\t' && character <= '\r');
}

// Reads one argument that starts at offset `at`, and advances `at`.
class QuotedWord {
 public:
  QuotedWord(std::string_view line, std::size_t& at) : line_(line), at_(at) {}

  bool read(std::string& word) {
    for (; at_ < line_.size() && !is_white_space(line_[at_]); ++at_) {
      const char character = line_[at_];
      if (character != '"' && character != '\'') {
        word.push_back(character);
        continue;
      }
      ++at_;
      if (!(character == '"' ? double_quoted(word) : single_quoted(word))) return false;
      // A closing quote must be followed by whitespace or the end of the line.
      return at_ == line_.size() || is_white_space(line_[at_]);
    }
    return true;
  }

 private:
  bool double_quoted(std::string& word) {
    for (; at_ < line_.size(); ++at_) {
      if (line_[at_] == '"') return ++at_, true;
      if (line_[at_] != '\\' || at_ + 1 == line_.size()) {
        word.push_back(line_[at_]);
      } else {
        ++at_;
        word.push_back(escaped());
      }
    }
    return false;
  }
  // Decodes the escape sequence at the cursor, and stops at its last character.
  char escaped() {
    const char character = line_[at_];
    if (character == 'x' && at_ + 2 < line_.size()) {
      const char* const digits = &line_[at_ + 1];
      unsigned char byte = 0;
      if (std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2) {
        at_ += 2;
        return static_cast<char>(byte);
      }
    }
    constexpr std::string_view kLetters = "nrtba";
    constexpr std::string_view kMeanings = "\n\r\t\b\a";
    const std::size_t known = kLetters.find(character);
    return known == std::string_view::npos ? character : kMeanings[known];
  }
  bool single_quoted(std::string& word) {
    for (; at_ < line_.size(); ++at_) {
      if (line_[at_] == '\'') return ++at_, true;
      const bool quote = line_[at_] == '\\' && at_ + 1 < line_.size() && line_[at_ + 1] == '\'';
      if (quote) ++at_;
      word.push_back(line_[at_]);
    }
    return false;
  }

  std::string_view line_;
  std::size_t& at_;
};

}  // namespace

bool split_words(std::string_view line, Command& words) {
  for (std::size_t at = 0;;) {
    while (at < line.size() && is_white_space(line[at])) ++at;
    if (at == line.size()) return true;
    std::string word;
    if (!QuotedWord(line, at).read(word)) return false;
    words.add(word);
  }
}

}  // namespace holdfast::sim::redis
