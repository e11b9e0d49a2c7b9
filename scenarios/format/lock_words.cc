#include "scenarios/format/lock_words.h"

#include <algorithm>
#include <string>
#include <vector>

namespace holdfast::scenario {
namespace {

struct Meaning {
  std::string_view key;
  std::vector<std::string_view> words;
};

// The first whose word occurs counts: "wait_replicas" is about replicas, "blocking_timeout" about
// waiting, and only what is about nothing else is the lease.
const std::vector<Meaning>& meanings() {
  static const std::vector<Meaning> all{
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

// "leaseTime", "lease_time" and "lease-time" are "lease" and "time".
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

std::string_view lock_key_meant(std::string_view foreign) {
  const std::vector<std::string> words = words_of(foreign);
  for (const Meaning& meaning : meanings()) {
    const bool meant = std::any_of(words.begin(), words.end(), [&](const std::string& word) {
      return std::find(meaning.words.begin(), meaning.words.end(), word) != meaning.words.end();
    });
    if (meant) return meaning.key;
  }
  return {};
}

}  // namespace holdfast::scenario
