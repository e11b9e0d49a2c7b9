#include "reports/render/escape.h"

#include <fmt/format.h>
#include <utf8proc.h>

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <filesystem>

#include "reports/render/secrets.h"

namespace holdfast::report {
namespace {

constexpr std::string_view kReplacement = "\xEF\xBF\xBD";

bool allowed_in_xml(std::uint32_t point) {
  if (point == 0x9 || point == 0xA || point == 0xD) return true;
  return point >= 0x20 && point != 0x7F && !(point >= 0x80 && point <= 0x9F) &&
         (point & 0xFFFEU) != 0xFFFE;
}

// Includes Unicode's line separators, and the characters that change the direction of text.
bool is_control(std::uint32_t point) {
  return point < 0x20 || (point >= 0x7F && point <= 0x9F) || (point >= 0x2028 && point <= 0x202E) ||
         (point >= 0x2066 && point <= 0x2069);
}

// Returns true if a CI runner could read a command at `rest`, which follows the character `before`.
// GitHub reads "::" at the start of a line, which wrapping can create, so only forms such as
// std::string and [::1] stay. GitHub, Azure and TeamCity read "##NAME[" anywhere.
bool starts_workflow_command(char before, std::string_view rest) {
  if (rest.starts_with("::")) {
    return std::isalnum(static_cast<unsigned char>(before)) == 0 && before != '[';
  }
  if (!rest.starts_with("##")) return false;
  const std::size_t after_name = rest.find_first_not_of("abcdefghijklmnopqrstuvwxyz", 2);
  return after_name != rest.npos && rest[after_name] == '[';
}

// Calls `put(character, code_point)` for each character. An invalid byte is passed as U+FFFD.
template <typename Put>
void each(std::string_view text, Put put) {
  while (!text.empty()) {
    std::int32_t point = 0;
    const auto length = utf8proc_iterate(reinterpret_cast<const std::uint8_t*>(text.data()),
                                         std::ssize(text), &point);
    const bool is_valid = length > 0;
    const std::string_view bytes = text.substr(0, is_valid ? static_cast<std::size_t>(length) : 1);
    put(is_valid ? bytes : kReplacement, is_valid ? static_cast<std::uint32_t>(point) : 0xFFFDU);
    text.remove_prefix(bytes.size());
  }
}

}  // namespace

std::string escape_markup(std::string_view text) {
  constexpr std::string_view kSpecial = "&<>\"'";
  constexpr std::string_view kEntities[] = {"&amp;", "&lt;", "&gt;", "&quot;", "&#39;"};
  std::string out;
  out.reserve(text.size());
  each(masked(text), [&](std::string_view character, std::uint32_t point) {
    if (const std::size_t i = kSpecial.find(character.front()); i != kSpecial.npos) {
      out += kEntities[i];
    } else {
      out += allowed_in_xml(point) ? character : kReplacement;
    }
  });
  return out;
}

std::string escape_markdown(std::string_view text) {
  constexpr std::string_view kSpecial = "\\`*_[]<>|#~&";
  std::string out;
  each(masked(text), [&](std::string_view character, std::uint32_t point) {
    if (is_control(point)) {
      out += ' ';
      return;
    }
    if (point < 0x80 && kSpecial.find(static_cast<char>(point)) != std::string_view::npos) {
      out += '\\';
    }
    out += character;
  });
  return out;
}

std::string escape_terminal(std::string_view text) {
  const std::string valid = valid_utf8(masked(text));
  std::string_view rest = valid;
  char before = ' ';
  std::string out;
  each(valid, [&](std::string_view character, std::uint32_t point) {
    if (point == '\n' || point == '\t') {
      out += point == '\n' ? "\\n" : "\\t";
    } else if (is_control(point) || starts_workflow_command(before, rest)) {
      out += point > 0xFF ? fmt::format("\\u{:04x}", point) : fmt::format("\\x{:02x}", point);
    } else {
      out += character;
    }
    // The digits of an escape that the text already has are not part of a word.
    const bool ends_escape = out.size() >= 4 && out.compare(out.size() - 4, 2, "\\x") == 0;
    before = ends_escape ? '\\' : character.back();
    rest.remove_prefix(character.size());
  });
  return out;
}

std::string without_local_paths(std::string_view text) {
  namespace fs = std::filesystem;
  constexpr std::string_view kBefore = " \n\t\"'`([=>;:", kAfter = " \n\t\"'`)]<&:,";
  std::error_code error;
  const std::string here = fs::current_path(error).string() + "/";

  std::string out;
  while (!text.empty()) {
    const bool starts_path =
        text[0] == '/' && (out.empty() || kBefore.find(out.back()) != kBefore.npos);
    const std::string_view word = text.substr(0, starts_path ? text.find_first_of(kAfter) : 1);
    if (starts_path && here.size() > 2 && text.starts_with(here)) {
      text.remove_prefix(here.size());
      continue;
    }

    text.remove_prefix(word.size());
    const bool is_nested = starts_path && fs::path(word).parent_path().has_relative_path();
    if (!is_nested || !fs::exists(word, error)) {
      out += word;
      continue;
    }
    out += fs::path(word).filename().string();
  }
  return out;
}

std::string file_name(std::string_view text, std::size_t longest) {
  std::string out = text.empty() || text.front() == '.' ? "_" : "";
  bool is_full = false;
  each(text, [&](std::string_view character, std::uint32_t) {
    const char c = character.front();
    const bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                       c == '.' || c == '_';
    const bool is_other_script = character.size() > 1 && escape_terminal(character) == character;
    const std::string_view kept = plain || is_other_script ? character : "-";
    is_full |= out.size() + kept.size() > longest;
    if (!is_full) out += kept;
  });
  return out;
}

std::string valid_utf8(std::string_view text) {
  std::string out;
  each(text, [&out](std::string_view character, std::uint32_t) { out += character; });
  return out;
}

std::size_t width(std::string_view text) {
  std::size_t count = 0;
  each(text, [&](std::string_view, std::uint32_t point) {
    count += static_cast<std::size_t>(utf8proc_charwidth(static_cast<std::int32_t>(point)));
  });
  return count;
}

std::string_view first_columns(std::string_view text, std::size_t columns) {
  // A character has up to four bytes. This leaves as many for its accents, and bounds the work.
  constexpr std::size_t kBytesPerColumn = 8;
  std::size_t used = 0, bytes = 0;
  each(text.substr(0, kBytesPerColumn * (columns + 1)),
       [&](std::string_view character, std::uint32_t) {
         used += width(character);
         if (used <= columns && bytes < kBytesPerColumn * columns) bytes += character.size();
       });
  return text.substr(0, bytes);
}

}  // namespace holdfast::report
