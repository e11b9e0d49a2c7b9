// Implements describe(), which turns an event into a sentence.
#include <fmt/format.h>

#include <algorithm>

#include "reports/explain/text.h"
#include "reports/history/kind_names.h"

namespace holdfast::report {
namespace {

using history::Event;
using history::History;
using history::Kind;

// The sentences that need nothing but the names in the event.
struct Sentence {
  Kind kind;
  std::string_view text;
};
constexpr Sentence kSentences[] = {
    {Kind::process_crashed, "{client} crashed"},
    {Kind::client_done, "{client} finished its steps"},
    {Kind::failpoint_hit, "{client} reached the point that triggers a fault"},
    {Kind::call_cancelled, "{client}'s request was cancelled"},
    {Kind::thread_failed, "an uncaught error ended a background thread or task of {client}"},
    {Kind::acquire_called, "{client} called acquire on {lock}"},
    {Kind::quorum_counted, "{client} reached a quorum for {lock}"},
    {Kind::valid_until_reached, "{client}'s lease on {lock} ended according to the client's clock"},
    {Kind::held_called, "{client} called held() on {lock}"},
    {Kind::renewal_sent, "{client} sent a renewal of {lock}"},
    {Kind::renewed, "{client}'s renewal of {lock} reported success"},
    {Kind::renewal_failed, "{client}'s renewal of {lock} failed"},
    {Kind::release_called, "{client} began to release {lock}"},
    {Kind::release_skipped, "{client} had lost {lock}, and did not release it"},
    {Kind::section_left, "{client} left its critical section for {lock}"},
    {Kind::node_paused, "{node} was paused"},
    {Kind::node_resumed, "{node} resumed"},
    {Kind::data_restored, "{node} loaded all of its data"},
    {Kind::node_promoted, "{node} was promoted to master"},
    {Kind::slot_moved, "the slot of {lock} moved to {node}"},
    {Kind::replication_held, "replication to {node} stalled"},
    {Kind::replication_resumed, "replication to {node} resumed"},
    {Kind::link_up, "the link between {client} and {node} was restored"},
    {Kind::connection_lost, "a connection between {client} and {node} was lost"},
    {Kind::job_started, "{client} ran a job"},
    {Kind::section_printed, "{client} printed a line"},
    {Kind::check_returned, "the check ended"},
    {Kind::pattern_seen, "the run's traffic showed a gap in a lock"},
    {Kind::requests_collided, "the run's traffic showed two requests on the same data"},
    {Kind::work_stopped, "the work had not resumed"},
    {Kind::environment_failed, "the environment failed"},
};

// Fills in the event's sentence from kSentences. Returns "" if it has none.
std::string describe_from_table(const History& h, const Event& e) {
  const Sentence* const found = std::ranges::find(kSentences, e.kind, &Sentence::kind);
  if (found == std::end(kSentences)) return "";
  return fmt::format(fmt::runtime(found->text), fmt::arg("client", actor_name(h, e.actor)),
                     fmt::arg("lock", resource_name(h, e.resource)),
                     fmt::arg("node", node_name(h, e.node)));
}

std::string_view refusal_reason(history::Protection protection) {
  using enum history::Protection;
  if (protection == idempotency_key) return "its idempotency key had been used";
  return protection == version ? "the version had changed since its read"
                               : "a later read had got a newer token";
}

std::string fencing(std::int64_t token) {
  return token == 0 ? std::string() : fmt::format(", fencing token {}", token_number(token));
}

std::string scope_suffix(history::PauseScope scope) {
  if (scope == history::PauseScope::caller) return " (application thread only)";
  if (scope == history::PauseScope::watchdog) return " (watchdog thread only)";
  return "";
}

// Says what happened to a link. `was` is "was" or "were".
std::string link_failure_text(history::LinkFailure failure, std::string_view was) {
  if (failure == history::LinkFailure::hold) return "stopped delivering data";
  if (failure == history::LinkFailure::refuse) return "started refusing connections";
  return fmt::format("{} reset", was);
}

std::string note_suffix(const History& h, const Event& e) {
  return e.note != 0 && e.note < h.notes.size() ? fmt::format(" [{}]", h.notes[e.note]) : "";
}

std::string_view why_not_acquired(const History& h, const Event& e) {
  const bool cancelled = e.acquire_outcome() == history::AcquireOutcome::cancelled;
  if (!cancelled && !h.setup.claims_of(e.actor).records_requests) return "the library gave up";
  // A client that runs a protocol file knows only whether a reply was the expected one.
  if (e.acquire_outcome() == history::AcquireOutcome::taken && !h.setup.claims.tracks_leases()) {
    return "taken, or the reply did not match the protocol file";
  }
  return acquire_outcome_name(e.acquire_outcome());
}

// Describes an event of a client process or of its lock operations. Returns "" for other kinds.
std::string describe_client(const History& h, const Event& e) {
  const std::string client = actor_name(h, e.actor);
  const std::string lock = resource_name(h, e.resource);

  switch (e.kind) {
    case Kind::process_started:
      if (e.incarnation() <= 1) return client + " started";
      return fmt::format("{} restarted (incarnation {})", client, e.incarnation());
    case Kind::process_paused:
      return client + " was paused" + scope_suffix(e.pause_scope());
    case Kind::process_resumed:
      return client + " resumed" + scope_suffix(e.pause_scope());
    case Kind::attempt_sent:
      return fmt::format("{} tried to acquire {} with token {}{}", client, lock,
                         token_name(h, e.token),
                         e.attempt() == 0 ? "" : fmt::format(" (attempt {})", e.attempt()));
    case Kind::validity_checked:
      return fmt::format("{} calculated that its {} on {} is valid until {}", client,
                         e.renewal() ? "renewal" : "lease", lock, seconds(e.validity_end()));
    case Kind::acquire_returned:
      return e.acquired()
                 ? fmt::format("{} acquired {}{}", client, lock, fencing(e.fencing_token()))
                 : fmt::format("{} did not acquire {}: {}", client, lock, why_not_acquired(h, e));
    case Kind::valid_until:
      return fmt::format("{}'s lease on {} is valid until {}", client, lock,
                         seconds(e.validity_end()));
    case Kind::loss_notified:
      if (!h.setup.claims_of(e.actor).records_requests) {
        return fmt::format("{}'s library reported the loss of {}", client, lock);
      }
      return fmt::format("{} was notified that it had lost {} ({})", client, lock,
                         loss_reason_name(e.loss_reason()));
    case Kind::held_returned:
      if (e.reentry_failed()) return fmt::format("{}'s nested acquire of {} failed", client, lock);
      return fmt::format("{}'s held() on {} returned {}", client, lock, e.held());
    case Kind::release_sent:
      return fmt::format("{} sent {} of {}", client, e.cleanup() ? "the cleanup" : "the release",
                         lock);
    case Kind::release_returned:
      if (e.release_outcome() != history::ReleaseOutcome::released &&
          !h.setup.claims_of(e.actor).records_requests) {
        return fmt::format("{}'s release of {} failed", client, lock);
      }
      if (e.release_outcome() == history::ReleaseOutcome::not_owner &&
          !h.setup.claims.tracks_leases()) {
        return fmt::format("{}'s release of {} got an unexpected reply", client, lock);
      }
      return fmt::format("{}'s release of {} returned: {}", client, lock,
                         release_outcome_name(e.release_outcome()));
    default:
      return "";
  }
}

std::string_view access_outcome_name(history::AccessOutcome outcome) {
  if (outcome == history::AccessOutcome::accepted) return "accepted";
  return outcome == history::AccessOutcome::refused ? "refused" : "unknown";
}

// Describes an access to a guarded resource. Returns "" for other kinds.
std::string describe_access(const History& h, const Event& e) {
  const std::string client = actor_name(h, e.actor);
  const std::string what = resource_name(h, e.resource);

  switch (e.kind) {
    case Kind::write_sent:
      return fmt::format("{} sent a write of value {} to {}{}", client, e.value(), what,
                         fencing(e.fencing_token()));
    case Kind::read_sent:
      return fmt::format("{} sent a read of {}{}", client, what, fencing(e.fencing_token()));
    case Kind::access_returned:
      return fmt::format("{}'s access of {} returned: {}", client, what,
                         access_outcome_name(e.access_outcome()));
    case Kind::access_executed: {
      const bool write = e.is_write();
      const std::string access = write ? fmt::format("write of value {}", e.value()) : "read";
      if (!e.is_accepted()) {
        if (e.protection() != history::Protection::none) {
          return fmt::format("{} refused {}'s {}, because {}", what, client, access,
                             refusal_reason(e.protection()));
        }
        if (e.fencing_token() == 0) return what + " refused " + client + "'s " + access;
        return fmt::format("{} refused {}'s {} with stale fencing token {}", what, client, access,
                           token_number(e.fencing_token()));
      }
      return fmt::format("{} {} {}'s {}{}", what, write ? "accepted" : "served", client, access,
                         fencing(e.fencing_token()));
    }
    default:
      return "";
  }
}

// Describes an event of a lock key on a server. Returns "" for other kinds.
std::string describe_key(const History& h, const Event& e) {
  const std::string node = node_name(h, e.node);
  const std::string lock = resource_name(h, e.resource);
  const std::string token = token_name(h, e.token);
  const std::string by = e.actor == 0 ? std::string() : " by " + actor_name(h, e.actor);
  const bool has_deadline = e.is(Kind::key_set, Kind::key_ttl_changed) && e.deadline() >= 0;
  const std::string until = has_deadline ? "until " + seconds(e.deadline()) : "without TTL";

  switch (e.kind) {
    case Kind::key_set:
      return fmt::format("{}: {} = {} {}{}", node, lock, token, until, by);
    case Kind::key_ttl_changed:
      return fmt::format("{}: TTL of {} ({}) changed: {}{}", node, lock, token, until, by);
    case Kind::key_deleted:
      return fmt::format("{}: {} ({}) deleted{}", node, lock, token, by);
    case Kind::key_expired:
      return fmt::format("{}: {} ({}) expired", node, lock, token);
    case Kind::key_revived:
      return fmt::format("{}: expired key {} ({}) reappeared because the clock jumped back", node,
                         lock, token);
    case Kind::key_dropped:
      return fmt::format("{}: {} ({}) lost due to {}", node, lock, token,
                         drop_cause_name(e.drop_cause()));
    case Kind::command_executed:
      return fmt::format("{}: a command{} on {} ran and changed {}", node, by, lock,
                         e.changed_key() ? "it" : "nothing");
    case Kind::wait_returned:
      return fmt::format("{}: a WAIT{} ended with {} acknowledgements", node, by,
                         e.replicated() ? "enough" : "too few");
    case Kind::write_lost:
      return fmt::format("{} does not have the acknowledged write of {} ({}): {}", node, lock,
                         token, drop_cause_name(e.drop_cause()));
    default:
      return "";
  }
}

// Describes the start or the end of a period of late or failed replies.
std::string impaired(const History& h, const Event& e) {
  const std::string node = node_name(h, e.node);
  const std::string target = e.actor == 0 ? "" : " to " + actor_name(h, e.actor);
  if (!e.impaired()) return fmt::format("{} started replying{} normally again", node, target);
  if (!e.delay_only()) {
    return fmt::format("{} started replying{} with errors or not at all", node, target);
  }
  return e.actor == 0
             ? fmt::format("{} started replying late", node)
             : fmt::format("traffic between {} and {} was delayed", actor_name(h, e.actor), node);
}

// Describes an event of a node, a link or a clock. Returns "" for other kinds.
std::string describe_node(const History& h, const Event& e) {
  const std::string node = node_name(h, e.node);
  const std::string clock = e.node != 0 ? node : actor_name(h, e.actor);

  switch (e.kind) {
    case Kind::node_started:
      return node + (e.incarnation() > 1 ? " restarted" : " started");
    case Kind::node_crashed:
      return node + (e.orderly() ? " saved its data and shut down" : " crashed");
    case Kind::node_demoted:
      return fmt::format("{} became a replica of {}", node, node_name(h, e.master()));
    case Kind::master_changed:
      if (e.keeps_connections()) {
        return fmt::format("the host name {} moved to {}, but open connections stayed",
                           node_name(h, e.address()), node);
      }
      return fmt::format("{} was announced as the master for clients of {}", node,
                         node_name(h, e.address()));
    case Kind::node_impaired:
      return impaired(h, e);
    case Kind::link_down:
      return fmt::format("the link between {} and {} {}", actor_name(h, e.actor), node,
                         link_failure_text(e.link_failure(), "was"));
    case Kind::clock_stepped:
      return fmt::format("{}'s clock {} {}{}", clock,
                         e.at > 0 ? "jumped by" : "started with an offset of",
                         e.clock_step() < 0 ? "" : "+", span(e.clock_step()));
    case Kind::clock_rate:
      if (e.drift_ppm() == 0) return fmt::format("{}'s clock stopped drifting", clock);
      if (e.drift_ppm() == -1'000'000) return fmt::format("{}'s clock froze", clock);
      return fmt::format("{}'s clock drifted by {}", clock, rate(e.drift_ppm()));
    default:
      return "";
  }
}

// Describes an event of a fault, or the end of the run. Returns "" for other kinds.
std::string describe_run(const History& h, const Event& e) {
  switch (e.kind) {
    case Kind::fault_fired:
      return fmt::format("fault {}", fault_name(h, e.fault_number()));
    case Kind::hosts_separated:
      return fmt::format("F{} separated {} from {}", e.fault_number(),
                         e.actor != 0 ? actor_name(h, e.actor) : node_name(h, e.peer()),
                         node_name(h, e.node));
    case Kind::fault_verified:
      return fmt::format("F{} was verified to have taken effect", e.fault_number());
    case Kind::fault_ended:
      return fmt::format("F{} ended", e.fault_number());
    case Kind::run_ended:
      if (e.run_end() == history::RunEnd::clients_done) {
        return "the run ended: all clients finished";
      }
      if (e.run_end() == history::RunEnd::time_limit) return "the run ended: time limit reached";
      return "the run ended: simulation budget exhausted";
    default:
      return "";
  }
}

}  // namespace

// Asks each group of kinds for a sentence, and appends the event's note. In an excerpt of an
// external history, the note is the whole description.
std::string describe(const History& history, const Event& event) {
  std::string text;
  for (const auto describer : {describe_from_table, describe_client, describe_access, describe_key,
                               describe_node, describe_run}) {
    text = describer(history, event);
    if (!text.empty()) break;
  }
  if (text.empty()) text = std::string(history::kind_name(event.kind));
  return text + note_suffix(history, event);
}

std::string describe(const Record& record, const Event& event) {
  std::string text = describe(record.history, event);
  if (!event.is(Kind::acquire_returned, Kind::write_sent, Kind::read_sent, Kind::access_executed)) {
    return text;
  }
  const std::string full = "token " + token_number(event.fencing_token());
  const std::size_t at = text.rfind(full);
  return at == text.npos
             ? text
             : text.replace(at, full.size(), "token " + record.fencing_text(event.fencing_token()));
}

std::string describe_several(const History& history, const Event& event,
                             const std::vector<std::string>& targets) {
  const std::string names = listed(targets);
  if (event.is(Kind::replication_held)) return fmt::format("replication to {} stalled", names);
  if (event.is(Kind::link_down)) {
    return fmt::format("the links {} {}", names, link_failure_text(event.link_failure(), "were"));
  }

  if (event.is(Kind::clock_stepped)) {
    return fmt::format("the clocks of {} jumped by {}{}", names, event.clock_step() < 0 ? "" : "+",
                       span(event.clock_step()));
  }
  if (event.is(Kind::clock_rate)) {
    return fmt::format("the clocks of {} drifted by {}", names, rate(event.drift_ppm()));
  }

  const bool crashed = event.is(Kind::process_crashed, Kind::node_crashed);
  const std::string scope = event.is(Kind::process_paused) ? scope_suffix(event.pause_scope()) : "";
  return names + (crashed ? " crashed" : " were paused") + scope + note_suffix(history, event);
}

}  // namespace holdfast::report
