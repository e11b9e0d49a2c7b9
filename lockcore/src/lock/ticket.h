// What the owner of a lock gives to the process that takes it over.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <holdfast/find_holder.h>

namespace holdfast {

// The text is "v1/KEY_HASH/TOKEN/FENCING_TOKEN".
struct Ticket {
  static constexpr std::string_view kVersion = "v1/";

  std::string token;               // The value of the key.
  std::int64_t fencing_token = 0;  // Zero without fencing.
  std::string key_hash = {};

  // Returns the 32-bit FNV-1a hash in decimal. It only has to reveal a mistaken key.
  static std::string hash_of(std::string_view key) {
    std::uint32_t hash = 2'166'136'261;
    for (const char byte : key) hash = (hash ^ static_cast<unsigned char>(byte)) * 16'777'619;
    return std::to_string(hash);
  }
  bool is_for(std::string_view key) const { return key_hash == hash_of(key); }

  std::string text() const {
    return std::string(kVersion) + key_hash + "/" + token + "/" + std::to_string(fencing_token);
  }

  // Returns true if `text` starts with a version that this one does not know.
  static bool is_newer(std::string_view text) {
    return text.size() > 1 && text[0] == 'v' && text[1] >= '1' && text[1] <= '9' &&
           !text.starts_with(kVersion);
  }

  // Returns nullopt unless `text` has the form that text() gives.
  static std::optional<Ticket> parse(const std::string_view whole) {
    if (!whole.starts_with(kVersion)) return std::nullopt;
    std::string_view text = whole.substr(kVersion.size());
    const std::string_view hash = text.substr(0, text.find('/'));
    text.remove_prefix(std::min(text.size(), hash.size() + 1));

    const std::size_t slash = text.find('/');
    if (slash == text.npos) return std::nullopt;
    Ticket ticket{std::string(text.substr(0, slash)), 0, std::string(hash)};
    std::from_chars(text.data() + slash + 1, text.data() + text.size(), ticket.fencing_token);
    // Attempts count from 1. A lower number would match every key of the sender.
    const std::string_view attempt =
        std::string_view(ticket.token).substr(holder_id(ticket.token).size());
    const bool is_own_token = attempt.size() > 1 && attempt[1] != '0';
    if (!is_own_token || ticket.fencing_token < 0 || ticket.text() != whole) return std::nullopt;
    return ticket;
  }
};

}  // namespace holdfast
