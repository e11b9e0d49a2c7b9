#include "scenarios/format/option_synonyms.h"

#include <algorithm>
#include <string>
#include <vector>

namespace holdfast::scenario {
namespace {

struct Synonyms {
  std::string_view key;
  std::vector<std::string_view> words;
};

// Returns the synonyms in priority order, so that "blocking_timeout" maps to "wait", not "ttl".
const std::vector<Synonyms>& synonym_table() {
  static const std::vector<Synonyms> all{
      {"replicas", {"replicas", "replica", "slaves"}},
      {"fencing", {"fencing", "fence"}},
      {"drift_ppm", {"drift"}},
      {"request_timeout", {"command", "socket", "request", "connection"}},
      {"watchdog", {"watchdog", "renew", "renewal", "extend", "extension", "refresh", "heartbeat"}},
      {"wait", {"wait", "blocking", "block", "acquire"}},
      {"retry", {"retry", "delay", "interval", "sleep", "backoff"}},
      {"ttl", {"ttl", "lease", "expire", "expires", "expiry", "expiration", "timeout"}},
  };
  return all;
}

// Splits a camelCase, snake_case or kebab-case name into lowercase words.
std::vector<std::string> words_of(std::string_view name) {
  std::vector<std::string> words(1);
  for (const char c : name) {
    const bool capital = c >= 'A' && c <= 'Z';
    const bool gap = c == '_' || c == '-' || c == ' ';
    if ((capital || gap) && !words.back().empty()) words.emplace_back();
    if (!gap) words.back() += capital ? static_cast<char>(c - 'A' + 'a') : c;
  }
  return words;
}

}  // namespace

std::string_view equivalent_lock_option(std::string_view foreign) {
  const std::vector<std::string> words = words_of(foreign);
  for (const Synonyms& synonyms : synonym_table()) {
    const bool match = std::any_of(words.begin(), words.end(), [&](const std::string& word) {
      return std::find(synonyms.words.begin(), synonyms.words.end(), word) != synonyms.words.end();
    });
    if (match) return synonyms.key;
  }
  return {};
}

}  // namespace holdfast::scenario
