// Round: one command to every node, of one attempt to acquire or of one renewal, and what becomes
// of the answers, in time or late.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <holdfast/redis_client.h>

#include "lockcore/src/async/quorum.h"
#include "lockcore/src/lock/hold.h"
#include "lockcore/src/redis/scripts.h"

namespace holdfast {

struct NodeAnswer {
  enum class Kind : std::uint8_t {
    unknown,         // timed out, connection lost, an error inside the script
    yes,             // set or extended, and acknowledged by as many replicas as asked for
    unacknowledged,  // set or extended, but fewer replicas confirmed
    foreign,         // another token is there
    absent,          // nothing is there (not said to attempts)
    refused,         // not executed: Redis said why (READONLY, LOADING, ...), or it may not vote
    no_vote,         // executed, but the node may not vote (see servers.h)
    unreached,       // not executed: it never got there
  };
  Kind kind = Kind::unknown;
  std::int64_t number = 0;  // yes: what the script answered
  int acknowledged = 0;
  std::string text = {};  // unacknowledged, unknown, refused, no_vote, unreached: why

  // The node certainly holds nothing of the command.
  bool left_nothing() const noexcept {
    return kind == Kind::foreign || kind == Kind::absent || kind == Kind::refused ||
           kind == Kind::unreached;
  }
};

// The text of `unacknowledged`.
std::string too_few_confirmed(int acknowledged, int wanted);

class Round final : public LateListener, public Sender, public std::enable_shared_from_this<Round> {
 public:
  enum class Kind : std::uint8_t {
    attempt,
    write_back,  // of the fencing token: yes when the node holds our key and this counter
    renewal,
  };

  // `sent`: read before anything is handed over, so it is earlier than each node's own sending.
  // `number`: what is written back.
  Round(std::shared_ptr<Hold> hold, Kind kind, Instant sent, std::int64_t number = 0);

  // One command to every node; returns as quorum() does, at `until` at the latest. `point`: see
  // quorum().
  static Task<Tally<NodeAnswer>> ask_all(const std::shared_ptr<Round>& round, Instant until,
                                         std::optional<Failpoint> point);

  Hold& hold() const noexcept { return *hold_; }
  Instant sent() const noexcept { return sent_; }
  Instant deadline() const noexcept { return sent_ + hold_->terms.request_timeout; }
  // The attempt has failed: what is still unsent is not sent, and no answer counts any more,
  // because the release of its token is queued behind the command on every connection.
  void close() noexcept { open_ = false; }
  // Nor is it sent once the promise has ended, by a release (which is queued behind what was sent)
  // or a loss: of a renewal, and of an attempt that succeeded without this node.
  bool may_send() const override { return open_ && !hold_->over(); }

  void on_late(std::uint32_t tag, const CallResult& result) override;

 private:
  static Task<Vote<NodeAnswer>> ask(std::shared_ptr<Round> round, std::size_t node);
  static Task<NodeAnswer> examine(std::shared_ptr<Round> round, std::size_t node, NodeAnswer answer,
                                  Instant until);
  static Task<void> examine_late(std::shared_ptr<Round> round, std::size_t node, NodeAnswer answer);
  // `renewed`: the token that a renewal prolongs at the node; it and the round outlive the task.
  Task<Written> send(std::size_t node, std::string_view renewed);
  void pass_over_hanging() const;
  bool is_known(std::size_t node) const;
  bool asks_along(std::size_t node) const;
  bool may_vote(std::size_t node) const;
  Objection objection(std::size_t node) const;
  std::string describe(std::size_t node, Objection objection) const;
  ScriptCall script_call(std::string_view renewed) const;
  NodeAnswer read(Written written) const;
  void settle(std::size_t node, const NodeAnswer& answer, Instant now);
  void repair_absent();
  void tell_answered(std::size_t node, const NodeAnswer& answer, Duration round_trip, Instant now);

  const std::shared_ptr<Hold> hold_;
  const Kind kind_;
  const bool plain_set_;  // the first try without a counter needs no script
  const Replication replication_;
  const Instant sent_;
  const std::string token_;    // of this attempt: the hold's own moves on
  const std::uint64_t round_;  // 0: the attempt
  const std::int64_t number_;
  const std::string number_text_;
  std::bitset<kMaxNodes> absent_ = {};  // answered so, and not repaired yet
  bool open_ = true;
};

}  // namespace holdfast
