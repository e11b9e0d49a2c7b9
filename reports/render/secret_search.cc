#include "reports/render/secret_search.h"

#include <fmt/format.h>
#include <utf8proc.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <set>

namespace holdfast::report {
namespace {

constexpr std::array<std::string_view, 2> kEllipses{"...", "\xE2\x80\xA6"};
// The fewest characters of a cut secret that count. Fewer occur by chance.
constexpr std::size_t kShortestPiece = 4;
// A cut may also split a character or its escape, and leave this many bytes of it. The piece
// after such a cut needs more characters, because it can begin in many places.
constexpr std::size_t kLongestRemnant = 12, kShortestPieceWithRemnant = 8;

std::string in_json(std::string_view text, bool as_ascii) {
  const std::string quoted =
      nlohmann::json(text).dump(-1, ' ', as_ascii, nlohmann::json::error_handler_t::replace);
  return quoted.substr(1, quoted.size() - 2);
}

// Returns the ways in which a program may write one character.
std::vector<std::string> spellings_of(const std::string& character) {
  if (std::isalnum(static_cast<unsigned char>(character.front())) != 0) return {character};

  // A program may escape it for its language, for SQL, CSV, a shell or a URL.
  std::set<std::string> all{character, "\\" + character, in_json(character, /*as_ascii=*/true)};
  for (const char* format : {"\\x{:02x}", "%{:02x}", "%{:02X}"}) {
    std::string bytes;
    for (const char c : character) {
      bytes += fmt::format(fmt::runtime(format), static_cast<unsigned char>(c));
    }
    all.insert(bytes);
  }
  std::int32_t point = 0;
  if (utf8proc_iterate(reinterpret_cast<const std::uint8_t*>(character.data()),
                       std::ssize(character), &point) > 0) {
    all.insert({fmt::format("\\x{:02x}", point), fmt::format("\\u{:04x}", point),
                fmt::format("\\U{:08x}", point)});
  }
  if (character == "'") all.insert({"''", R"('\'')"});
  if (character == "\"") all.insert("\"\"");
  if (character == " " || character == "\t") all.insert({" ", "  ", "+"});

  // A log in JSON escapes that again.
  for (const std::string& one : std::set(all)) all.insert(in_json(one, /*as_ascii=*/false));
  return {all.begin(), all.end()};
}

// Returns true for the first byte of an escape, or of a character outside ASCII.
bool begins_long_spelling(char byte) { return byte == '\\' || byte == '%' || (byte & 0x80) != 0; }

bool is_cut_within(std::string_view text, std::size_t at, std::size_t bytes) {
  return std::ranges::any_of(kEllipses, [&](std::string_view ellipsis) {
    return text.substr(at, bytes + ellipsis.size()).find(ellipsis) != text.npos;
  });
}

}  // namespace

SecretSearch::SecretSearch(std::string_view secret) {
  const auto continues_character = [](char byte) { return (byte & 0xC0) == 0x80; };
  while (!secret.empty()) {
    std::size_t size = 1;
    while (size < secret.size() && continues_character(secret[size])) ++size;
    spellings_.push_back(spellings_of(std::string(secret.substr(0, size))));
    secret.remove_prefix(size);
  }
  for (const std::string& one : spellings_.at(0)) {
    first_bytes_.set(static_cast<unsigned char>(one.front()));
  }
}

std::size_t SecretSearch::match(std::string_view text, std::size_t begin, std::size_t first,
                                std::size_t fewest) const {
  // One spelling can be the start of another, so follow all of them.
  std::vector<std::size_t> places{begin}, next;
  std::size_t end_of_piece = 0;
  for (std::size_t i = first; i < spellings_.size(); ++i) {
    // A program may have broken the line here, perhaps in place of a space.
    next.clear();
    for (std::size_t k = 0; i > first && k < places.size(); ++k) {
      const std::size_t at = places[k];
      if (text.substr(at, 1).find_first_of("\r\n") != 0) continue;
      const std::size_t line = std::min(text.find_first_not_of(" \t\r\n", at), text.size());
      (std::ranges::count(spellings_[i], " ") > 0 ? next : places).push_back(line);
    }
    for (const std::size_t at : places) {
      for (const std::string& one : spellings_[i]) {
        if (text.substr(at).starts_with(one)) next.push_back(at + one.size());
      }
    }
    if (next.empty()) return end_of_piece;
    std::ranges::sort(next);
    next.erase(std::unique(next.begin(), next.end()), next.end());

    const std::size_t count = i + 1 - first, end = next.back();
    if (i + 1 == spellings_.size()) return count >= fewest || first == 0 ? end : 0;
    const bool may_have_remnant =
        spellings_[i + 1].size() > 1 && end < text.size() && begins_long_spelling(text[end]);
    if (count >= fewest && is_cut_within(text, end, may_have_remnant ? kLongestRemnant : 0)) {
      end_of_piece = end;
    }
    places = next;
  }
  return 0;
}

std::vector<std::string_view> SecretSearch::find_all(std::string_view text) const {
  std::vector<std::string_view> found;
  std::size_t last_cut = text.npos;  // The end of the latest ellipsis.
  for (std::size_t at = 0; at < text.size(); ++at) {
    for (const std::string_view ellipsis : kEllipses) {
      if (text.substr(0, at).ends_with(ellipsis)) last_cut = at;
    }

    // After an ellipsis, the text can continue with any character of the secret.
    const bool may_begin = first_bytes_[static_cast<unsigned char>(text[at])];
    std::size_t end = may_begin ? match(text, at, 0, kShortestPiece) : 0;
    const bool follows_cut = last_cut != text.npos && at - last_cut <= kLongestRemnant;
    for (std::size_t first = 1; follows_cut && end == 0 && first < spellings_.size(); ++first) {
      if (at == last_cut) {
        end = match(text, at, first, kShortestPiece);
      } else if (spellings_[first - 1].size() > 1) {
        end = match(text, at, first, kShortestPieceWithRemnant);
      }
    }
    if (end <= at) continue;
    found.push_back(text.substr(at, end - at));
    at = end - 1;
  }
  return found;
}

}  // namespace holdfast::report
