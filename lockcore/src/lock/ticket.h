// What the owner of a lock gives to the process that takes it over.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <holdfast/holder.h>

namespace holdfast {

struct Ticket {
  std::string token;               // The value of the key.
  std::int64_t fencing_token = 0;  // Zero without fencing.

  std::string text() const { return token + "/" + std::to_string(fencing_token); }

  // Returns nullopt unless `text` has the form that text() gives.
  static std::optional<Ticket> parse(std::string_view text) {
    const std::size_t slash = text.find('/');
    if (slash == text.npos) return std::nullopt;
    Ticket ticket{std::string(text.substr(0, slash))};
    std::from_chars(text.data() + slash + 1, text.data() + text.size(), ticket.fencing_token);
    // Attempts count from 1. A lower number would match every key of the sender.
    const std::string_view attempt =
        std::string_view(ticket.token).substr(holder_id(ticket.token).size());
    const bool is_own_token = attempt.size() > 1 && attempt[1] != '0';
    if (!is_own_token || ticket.fencing_token < 0 || ticket.text() != text) return std::nullopt;
    return ticket;
  }
};

}  // namespace holdfast
