// The value stored in a lock key: "id:attempt".
#pragma once

#include <array>
#include <bitset>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include <holdfast/env.h>

#include "lockcore/src/lock/validity.h"

namespace holdfast {

// The id is 128 random bits in hex and identifies one acquisition. The attempt number starts at 1
// and increases with each retry, so that a delayed release of one attempt cannot delete the key of
// the next. The shared id lets a retry overwrite a key that an earlier attempt left behind.
class AttemptToken {
 public:
  static constexpr std::size_t kIdDigits = 32;

  explicit AttemptToken(Env& env) {
    std::array<std::byte, kIdDigits / 2> bits;
    env.random(bits);
    text_.reserve(kIdDigits + 8);
    text_.resize(kIdDigits);
    for (std::size_t index = 0; index < bits.size(); ++index) {
      constexpr std::string_view kDigits = "0123456789abcdef";
      text_[2 * index] = kDigits[std::to_integer<std::size_t>(bits[index] >> 4)];
      text_[2 * index + 1] = kDigits[std::to_integer<std::size_t>(bits[index] & std::byte{15})];
    }
    text_ += ":1";
  }

  const std::string& text() const noexcept { return text_; }
  // Returns "id:", the prefix that all attempts share.
  std::string_view id_prefix() const noexcept {
    return std::string_view(text_).substr(0, kIdDigits + 1);
  }
  std::uint32_t attempt() const noexcept { return attempt_; }

  void next_attempt(std::uint32_t step = 1) {
    attempt_ += step;
    text_.resize(kIdDigits + 1);
    text_ += std::to_string(attempt_);
  }

 private:
  std::string text_;
  std::uint32_t attempt_ = 1;
};

// Tracks which token was sent to each node. Renewals and releases must use that token.
class NodeTokens {
 public:
  explicit NodeTokens(Env& env) : current_(env) {}

  const AttemptToken& current() const noexcept { return current_; }
  const std::string& at(std::size_t node) const noexcept {
    const auto found = repaired_.find(node);
    return found == repaired_.end() ? current_.text() : found->second.text();
  }
  void next_attempt() { current_.next_attempt(); }

  // A skipped node was left out of the current attempt, so it needs no release.
  bool is_skipped(std::size_t node) const noexcept { return skipped_nodes_[node]; }
  void set_skipped(std::bitset<kMaxNodes> nodes) noexcept { skipped_nodes_ = nodes; }

  // Returns false if the node has refused every attempt, or was sent none, and had no repair.
  bool may_be_stored(std::size_t node) const noexcept { return written_nodes_[node]; }
  void mark_written(std::size_t node) noexcept { written_nodes_[node] = true; }

  // Returns an unused token for restoring the key on `node`.
  AttemptToken next_repair(std::size_t node) {
    skipped_nodes_.reset(node);
    mark_written(node);
    AttemptToken token = current_;
    token.next_attempt(++repairs_);
    return token;
  }
  // Records that `token` is being sent to `node`, on the connection with that `generation`. Returns
  // false if a newer token was already sent.
  bool try_assign(std::size_t node, const AttemptToken& token, std::uint64_t generation) {
    if (generation > 1) superseded_.try_emplace({node, generation}, at(node));
    AttemptToken& assigned = repaired_.try_emplace(node, token).first->second;
    if (assigned.attempt() > token.attempt()) return false;
    assigned = token;
    return true;
  }

  // Returns the tokens that a repair replaced after a reconnect, by node and generation. A stalled
  // connection may still deliver them, so they need a release of their own.
  const auto& superseded() const noexcept { return superseded_; }

 private:
  AttemptToken current_;
  std::map<std::pair<std::size_t, std::uint64_t>, std::string> superseded_;
  std::map<std::size_t, AttemptToken> repaired_;
  std::bitset<kMaxNodes> skipped_nodes_;
  std::bitset<kMaxNodes> written_nodes_;
  std::uint32_t repairs_ = 0;
};

}  // namespace holdfast
