// Builds the Timeline of a history in one pass over its events.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "reports/check/index/timeline.h"

namespace holdfast::check {

// Adds the event handlers and their state to a Timeline. Callers see only the finished Timeline.
class TimelineBuilder : private Timeline {
 public:
  // Indexes `history`, which must outlive all queries. The result is valid until the next call,
  // which reuses its memory.
  //
  // Aborts unless the events are in chronological order, the name tables list every actor and node,
  // and there are fewer than kNoLock locks. read_history() rejects other files. Anything else, such
  // as a missing event or any value of a kind-specific field, is tolerated.
  const Timeline& build(const history::History& history);

 private:
  struct Actor {
    bool client = false;
    std::uint32_t incarnation = 1;
    Nanos paused_since[kPauseScopes] = {-1, -1, -1};  // -1 while running.
    Nanos clock_ppm = 0;                              // The drift of the client's clock.
    Nanos over = -1;                                  // When the client finished or crashed, or -1.
  };
  struct KeyState {  // The current state of one lock key on one node.
    KeySpanIndex span = 0;
    std::optional<std::size_t> stored;  // An index into `keys`.
    bool lost_at_restart = false;       // A crash lost the key, and the node is still down.
  };

  void prepare(const history::History& history);
  void prepare_locks();
  void find_reused_tokens();
  void on_event(const Event& event, Moment now);
  void finish();

  void on_process(const Event& event, Moment now);
  void on_crash(ActorId actor, Moment now);
  void end_pause(ActorId actor, Nanos& since, Nanos now);
  void update_rate(ActorId actor, Nanos now);

  GrantIndex grant_for(const Event& event);
  void on_acquire(const Event& event, Moment now, Grant& grant);
  void on_acquired(const Event& event, Moment now, Grant& grant);
  Moment quorum_stored(const Grant& grant) const;
  void on_validity_checked(const Event& event, Moment now);
  void on_lease(const Event& event, Moment now, Grant& grant);
  void on_release(const Event& event, Moment now, Grant& grant);
  void register_token(TokenId token, GrantIndex grant);

  void on_key(const Event& event, Moment now);
  void on_key_set(const Event& event, Moment now, KeyPlace place);
  void update_stored_key(const Event& event, Moment now, KeyState& state);
  GrantIndex writer_of(const Event& event, LockIndex lock) const;
  KeySpanIndex original_of(const Event& copy, LockIndex lock);
  void measure_ttl(KeySpan& span, KeySpanIndex previous);
  KeyState& state_of(KeyPlace place);
  std::vector<KeyPlace> places_on(NodeId node) const;
  void open(KeySpan span, Moment now);
  void close(KeyPlace place, Moment now);
  void replace_deadline(KeyPlace place, Nanos deadline, Moment now);
  bool publish(KeyPlace place, Moment now, NodeId only_address = 0);

  void on_topology(const Event& event, Moment now);
  void on_clock(const Event& event, Moment now);
  void on_run(const Event& event, Moment now);

  std::size_t locks_ = 0, nodes_ = 0;
  std::vector<Actor> actors_;
  // For each actor, the grants with an open critical section, and those with a known valid_until.
  std::vector<std::vector<GrantIndex>> open_sections_, dated_;
  std::vector<Moment> token_sent_;  // The last attempt with each token.
  // Maps a lock, token, node and optional deadline to the latest span that has them. It covers the
  // first `indexed_spans_` spans.
  std::map<std::tuple<LockIndex, TokenId, NodeId, std::optional<Nanos>>, KeySpanIndex> originals_;
  KeySpanIndex indexed_spans_ = 0;
  std::vector<NodeId> node_at_;         // The node that currently serves each address.
  std::vector<NodeId> cell_addresses_;  // The address of each cell. A slot migration changes it.
  bool has_migrations_ = false;
  std::vector<std::vector<KeyState>> key_states_;  // Indexed by node and lock, and by entry.
  std::vector<std::uint8_t> last_entry_;           // The highest entry of each lock so far.
  std::vector<std::uint8_t> down_;                 // Indexed by node.
};

}  // namespace holdfast::check
