#include "reports/check/neglect.h"

#include <algorithm>

namespace holdfast::check {
namespace {

using history::Message;

// What the owner of one key sent from its write on, and what became of that.
class OwnerRequests {
 public:
  OwnerRequests(CheckContext& context, const StoredKey& key, Nanos due)
      : context_(context),
        history_(context.history),
        key_(key),
        grant_(context.grant(key.grant)),
        time_{context.event(key.set.event).sent_at(), due} {}

  Neglect judge() const {
    const Calm& calm = context_.calm();
    const bool had_no_chance =
        calm.process_disturbed_until(grant_.actor, time_.end) >= time_.begin ||
        calm.path_disturbed_until(grant_.actor, key_.node, time_.end) >= key_.removed.at ||
        was_cut_off();
    if (had_no_chance) return Neglect::none;

    if (grant_.records_requests) {
      const bool tried = grant_.release_sent.happened() && grant_.release_sent.at >= time_.begin;
      return tried ? Neglect::none : Neglect::possible_key;
    }
    return history_.messages_until >= time_.end ? judge_messages() : Neglect::none;
  }

 private:
  bool is_own(ActorId actor) const { return context_.timeline.same_process(actor, grant_.actor); }
  bool is_guarded(NodeId node) const {
    return std::ranges::any_of(history_.setup.nodes,
                               [node](const auto& one) { return one.node == node && one.guarded; });
  }
  bool is_other_address(NodeId node) const {
    const NodeId address = context_.timeline.address_of(node);
    return grant_.setup->nodes.size() > 1 && address != context_.timeline.address_of(key_.node) &&
           std::ranges::count(grant_.setup->nodes, address) > 0;
  }
  bool is_prompt(const Message& request) const {
    return request.answered >= 0 &&
           request.answered - request.sent <= overdue_after(history_.setup);
  }
  bool ran_on_lock(const Message& request) const {
    return std::ranges::any_of(
        std::ranges::equal_range(history_.events, request.ran, {}, &Event::at),
        [&](const Event& e) {
          return e.is_command() && e.node == request.node && e.sent_at() == request.sent;
        });
  }

  // Returns true if a fault may have stopped a cleanup before it became a request.
  bool was_cut_off() const {
    return std::ranges::any_of(context_.timeline.disruptions, [this](EventIndex index) {
      const Event& event = context_.event(index);
      if (event.at > time_.end || is_guarded(event.node) || is_other_address(event.node)) {
        return false;
      }

      using enum Kind;
      const bool cuts = event.is(connection_lost, node_crashed, node_promoted, node_demoted,
                                 master_changed, slot_moved) ||
                        (event.is(link_down) && event.link_failure() != history::LinkFailure::hold);
      return cuts && (event.actor == 0 || is_own(event.actor)) &&
             context_.calm().path_disturbed_until(grant_.actor, event.node, event.at) >=
                 time_.begin;
    });
  }

  Neglect judge_messages() const {
    const std::vector<Message>& messages = history_.messages;
    const auto sent_with_write =
        std::ranges::equal_range(messages, time_.begin, {}, &Message::sent);
    const auto write = std::ranges::find_if(sent_with_write, [this](const Message& one) {
      return is_own(one.client) && one.node == key_.node && one.writes && one.ran == key_.set.at;
    });
    if (write == sent_with_write.end()) return Neglect::none;

    const bool is_lease = grant_.acquired && key_.token == grant_.token;
    const bool was_released = grant_.release_outcome == history::ReleaseOutcome::released;
    if (is_lease && !(was_released && is_prompt(*write))) return Neglect::none;

    bool moved_on = false;  // The client did something else before the reply arrived.
    for (const Message& later : std::ranges::subrange(sent_with_write.end(), messages.end())) {
      if (later.sent > time_.end) break;
      if (later.is_reply || !is_own(later.client) || is_guarded(later.node)) continue;
      if (may_be_cleanup(later, *write)) return Neglect::none;
      moved_on = moved_on || later.sent < write->answered;
    }

    const bool was_awaited = !moved_on && write->answered == grant_.returned.at;
    // A Redis client may send a command from its queue when the caller has long given up on it.
    const bool was_queued = write->sent > grant_.finished().at ||
                            context_.calm().path_disturbed_until(
                                grant_.actor, key_.node, write->sent - 1) > grant_.called.at;
    const bool was_seen = !write->failed && !was_queued && (is_prompt(*write) || was_awaited);
    return was_seen ? Neglect::known_key : Neglect::possible_key;
  }

  // Returns true if `request` may be a cleanup that failed, or a step towards one.
  bool may_be_cleanup(const Message& request, const Message& write) const {
    const bool is_pending = request.answered < 0 || request.answered > time_.end;
    if (is_other_address(request.node)) return is_pending;

    const bool is_slow = !is_prompt(request) && !request.waits;
    const bool may_be_reconnect = !is_prompt(write) && !ran_on_lock(request);
    return is_pending || is_slow || request.failed || request.ran < write.ran || may_be_reconnect;
  }

  CheckContext& context_;
  const history::History& history_;
  const StoredKey& key_;
  const Grant& grant_;
  const Interval time_;  // From sending the write until the key is overdue.
};

}  // namespace

Neglect find_neglect(CheckContext& context, const StoredKey& key, Nanos due) {
  const Grant& grant = context.grant(key.grant);
  HOLDFAST_CHECK(grant.finished().happened() && key.removed.at > due);
  const Event& write = context.event(key.set.event);
  if (!write.is_command() || write.actor == 0) return Neglect::none;
  if (grant.acquire_outcome == history::AcquireOutcome::cancelled) return Neglect::none;

  const bool removed_it_later =
      key.removed.happened() && context.event(key.removed.event).is(Kind::key_deleted) &&
      context.timeline.same_process(context.event(key.removed.event).actor, grant.actor);
  return removed_it_later ? Neglect::none : OwnerRequests(context, key, due).judge();
}

}  // namespace holdfast::check
