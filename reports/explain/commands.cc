#include "reports/explain/commands.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <map>
#include <ranges>
#include <set>
#include <tuple>
#include <utility>

namespace holdfast::report {
namespace {

using history::Call;
using history::Message;

// A shorter delay is ordinary latency, which an explanation does not mention.
constexpr Nanos kNoticeableDelay = 20'000'000;
// Four earlier commands cover the other nodes of a Redlock with five.
constexpr std::size_t kMaxBefore = 4, kMaxAfter = 2;

// Returns which call of the grant was in progress at the time `at`, which must not precede its
// acquire call.
Call call_at(const Record& record, const Grant& grant, Nanos at) {
  const auto precedes = [at](const check::Moment& end) { return !end.happened() || at < end.at; };
  if (precedes(grant.returned)) return Call::acquire;
  if (grant.acquired && precedes(grant.release_called)) return Call::lease;
  if (grant.acquired && precedes(grant.release_returned)) return Call::release;
  const bool is_nested = grant.outer != 0 && grant.outer < grant.index;
  return is_nested ? call_at(record, record.grants[grant.outer], at) : Call::background;
}

// Returns a value that is equal for repetitions of a command with the same outcome.
auto kind_of(const SentCommand& sent) {
  const Message& message = *sent.message;
  return std::tuple(message.node, sent.call, sent.name(), message.script, sent.changed_key,
                    message.ran < 0, message.answered < 0);
}

std::string sender_text(const Record& record, const SentCommand& sent) {
  const std::string client = record.actor(sent.actor);
  // If several callers share the process, the sender is known only if the command changed a key.
  const bool is_shared = std::ranges::count(record.history.setup.callers, sent.message->client,
                                            &history::Caller::process) > 0;
  if (is_shared && !sent.changed_key) return client + "'s process";
  if (sent.call == Call::background) return client + ", outside any call,";
  if (sent.call == Call::nested) return client + ", while holding the lock,";
  const bool is_extend = sent.in_extend && !sent.grant->records_requests;
  return fmt::format("{}'s {}", client, is_extend ? "extend" : sent.call_name());
}

// Says what the command did to an existing key, preferably to another client's. May return "".
std::string effect_text(const Record& record, const SentCommand& sent) {
  std::string text;
  for (const EventIndex i : sent.events) {
    const Event& e = record.event(i);
    const StoredKey* key = e.changes_key() ? record.changed_by(i) : nullptr;
    if (key == nullptr || command_behind(record, i) != sent.message) continue;

    const std::string whose = record.key_of(record.grants[key->grant], key->setter);
    const bool is_foreign = key->setter != e.actor;
    if (e.is(Kind::key_deleted)) {
      text = "deleted " + whose;
    } else if (is_foreign && e.is(Kind::key_set)) {
      text = "overwrote " + whose + (e.token == key->token ? " with the same token" : "");
    } else if (e.deadline() >= 0) {
      text = fmt::format("made {} expire at {}", whose, seconds(e.deadline()));
    }
    if (is_foreign) break;
  }
  return text;
}

// Describes a command from its sending to the arrival of its reply.
std::string command_text(const Record& record, const SentCommand& sent,
                         const std::string& sender = {}) {
  const Message& command = *sent.message;
  const std::string node = record.node(command.node);
  std::string text = fmt::format("At {} {} sent {}; ", seconds(command.sent),
                                 sender.empty() ? sender_text(record, sent) : sender, command.text);
  if (command.ran < 0 && command.reply.empty()) {
    return text + (command.arrived < 0 ? "it never reached " + node : node + " never ran it");
  }

  std::vector<std::string> did;
  if (command.ran > command.sent + kNoticeableDelay) {
    did.push_back("got to it at " + seconds(command.ran));
  }
  if (!command.calls.empty()) {
    did.push_back(fmt::format("ran [{}]", fmt::join(command.calls, ", ")));
  }
  if (std::string effect = effect_text(record, sent); !effect.empty()) did.push_back(effect);
  if (!command.reply.empty()) did.push_back("replied " + command.reply);
  text += fmt::format("{} {}", node, did.empty() ? "ran it" : listed(did));

  if (command.reply.empty()) return text;
  if (command.answered < 0) return text + "; the reply never arrived";
  const bool is_late = command.answered - kNoticeableDelay > std::max(command.sent, command.ran);
  return is_late ? text + "; the reply arrived at " + seconds(command.answered) : text;
}

// Returns the commands that were sent for the suspect's grant, oldest first. Leaves out those that
// the client then sent again in full, and those that an EXEC ran.
std::vector<SentCommand> commands_of(const Record& record, const Suspect& suspect) {
  std::vector<SentCommand> all;
  const Grant& grant = *suspect.grant;
  for (const Message& command : record.history.messages) {
    if (command.sent < grant.called.at || command.sent > suspect.until) continue;
    if (command.client != record.history.setup.process_of(grant.actor)) continue;
    if (suspect.node != 0 && command.node != suspect.node) continue;
    if (command.reply == "QUEUED" || !is_lock_command(record, command)) continue;

    SentCommand sent(record, command, grant.actor, grant.lock);
    const bool is_nested =
        sent.grant != nullptr && grant.outer != 0 && sent.grant->outer == grant.outer;
    if (sent.grant != &grant && !is_nested) continue;

    std::erase_if(all, [&](const SentCommand& earlier) {
      return earlier.message->node == command.node &&
             earlier.message->reply.starts_with("NOSCRIPT");
    });
    all.push_back(std::move(sent));
  }
  return all;
}

// Says what the client did from its last command until `until`, if that was a considerable time.
// Returns "" unless the messages show it.
std::string silence_text(const Record& record, const SentCommand& last, Nanos until) {
  const history::History& history = record.history;
  const auto is_unlogged = [&](const Event& e) {
    return e.is_command() && e.actor != 0 && e.at <= until &&
           e.sent_at() > history.messages.back().sent;
  };
  if (history.setup.world != history::World::sim || last.grant == nullptr ||
      until - last.message->sent <= last.grant->lease / 4 ||
      std::ranges::any_of(history.events, is_unlogged)) {
    return "";
  }

  const bool was_answered = last.message->answered >= 0 && last.message->answered <= until;
  return fmt::format("; by {} {} had {}sent no further command for the lock", seconds(until),
                     record.actor(last.actor), was_answered ? "" : "got no reply and ");
}

// Returns the command that the diagnosis implies, if any.
std::optional<Suspect> suspect_of_diagnosis(const Record& record, const check::Finding& finding,
                                            const Chain& chain) {
  const Event step = chain.decisive() == kNoEvent ? Event() : record.event(chain.decisive());
  if (step.is_command() && step.actor != 0) {
    return suspect_write(record, chain.decisive(), finding.overlap.begin);
  }

  const Grant* const holder = record.grant_at(chain.diagnosis.grant);
  if (holder == nullptr || !holder->acquired) return std::nullopt;

  // Of several keys on one node, only the one that expired matters.
  const StoredKey* const key =
      step.is(Kind::key_expired) ? record.changed_by(chain.decisive()) : nullptr;
  if (key != nullptr && holder->setup->keys.size() > 1) {
    return suspect_write(record, record.key_spans[key->last_span].opened, step.at);
  }
  const NodeId node = holder->setup->nodes.size() > 1 ? step.node : NodeId{0};
  const Suspect last_command{holder, std::max(step.at, holder->returned.at - 1), node};

  using enum Cause;
  if (chain.blames(unchecked_validity)) {
    return chain.diagnosis.call == LockCall::acquire ? suspect_acquire(*holder) : last_command;
  }
  // If the acquire sent a WAIT, that was its last command.
  const bool is_unexplained = chain.blames(none) && finding.harmed == Property::mutual_exclusion;
  if (is_unexplained || chain.blames(granted_without_quorum, granted_without_reply, shared_token,
                                     Excuse::failover, wait_ignored)) {
    return suspect_acquire(*holder);
  }
  const bool shows_last_command =
      chain.blames(short_ttl, wrong_deadline, false_renewal, not_renewed, Excuse::wall_clock,
                   Excuse::client_clock, Excuse::outage, Excuse::watchdog_gives_up);
  return shows_last_command ? std::optional(last_command) : std::nullopt;
}

}  // namespace

// Besides the faulty command, lists Suspect::related, and the same grant's commands that belong to
// the same call, changed the key or were its release. A repeated command is listed only the last
// time.
FaultyCommand describe_suspect(const Record& record, const Suspect& suspect) {
  if (suspect.grant == nullptr) return {};
  const std::vector<SentCommand> all = commands_of(record, suspect);
  const Message* command = command_behind(record, suspect.write);
  if (suspect.write == kNoEvent && !all.empty()) command = all.back().message;
  if (command == nullptr) return {};

  const SentCommand faulty(record, *command, suspect.grant->actor, suspect.grant->lock);
  FaultyCommand result{
      fmt::format("{} {}", faulty.call_name(), name_of(*command)),
      command_text(record, faulty),
      command->script,
      {},
      {},
      static_cast<std::size_t>(command - record.history.messages.data()),
      faulty.call == Call::acquire || faulty.call == Call::release || faulty.in_extend};
  result.process = command->client;
  result.background_text =
      command_text(record, faulty, "a background thread or task of " + record.actor(faulty.actor));
  if (faulty.call == Call::acquire) result.background_text += "; the acquire had not got the lock";
  if (suspect.write == kNoEvent) result.text += silence_text(record, faulty, suspect.until);

  // Order the commands by when they ran. Their addresses are in the order of sending.
  const auto place = [](const Message* one) {
    return std::pair(std::max(one->ran, one->sent), one);
  };
  std::map<decltype(place(command)), std::string> before, after;
  const auto show = [&](const SentCommand& one) {
    const bool is_before = place(one.message) < place(command);
    auto& side = is_before ? before : after;
    if (one.message == command || side.size() == (is_before ? kMaxBefore : kMaxAfter)) return;
    side.emplace(place(one.message), command_text(record, one));
  };
  if (const Message* related = command_behind(record, suspect.related)) {
    show({record, *related, related->client, suspect.grant->lock});
  }
  std::set<decltype(kind_of(faulty))> kinds;
  if (!faulty.changed_key || faulty.call == Call::background) kinds.insert(kind_of(faulty));
  for (const SentCommand& one : all | std::views::reverse) {
    const bool matters = one.call == faulty.call || one.changed_key || one.call == Call::release;
    if (matters && one.message != command && kinds.insert(kind_of(one)).second) show(one);
  }

  for (const auto& [when, text] : before) result.before.push_back(text);
  for (const auto& [when, text] : after) result.after.push_back(text);
  return result;
}

SentCommand::SentCommand(const Record& record, const Message& command, history::ActorId client,
                         check::LockIndex lock)
    : message(&command), actor(client) {
  const auto& all = record.history.events;
  auto i = static_cast<EventIndex>(std::ranges::lower_bound(all, command.ran, {}, &Event::at) -
                                   all.begin());
  for (; i < all.size() && all[i].at == command.ran; ++i) {
    if (!can_cause(record, command, all[i])) continue;
    events.push_back(i);
    changed_key |= command.writes && (all[i].changes_key() || all[i].changed_key());
  }

  if (!events.empty()) {
    actor = all[events.front()].actor;
    lock = record.lock_of(all[events.front()].resource);
  }
  grant = record.grant_at(record.latest_before(actor, lock, index_after(record, command.sent)));
  if (grant != nullptr) call = call_at(record, *grant, command.sent);

  // Not every command during a lease is a renewal: a holder may also clean up after an earlier
  // attempt, or read its key.
  const auto is_no_renewal = [&](EventIndex one) {
    return all[one].is(Kind::key_deleted) || all[one].call() == Call::nested;
  };
  if (call != Call::lease) return;
  const auto renewal = record.renewal_at(*grant, command.sent);
  in_extend = renewal && renewal->returned.at > command.sent;
  const bool looks_like_renewal =
      std::ranges::none_of(events, is_no_renewal) && (changed_key || grant->watchdog);
  if (!in_extend && !looks_like_renewal) call = Call::nested;
}

std::string SentCommand::name() const { return name_of(*message); }

std::string_view SentCommand::call_name() const {
  constexpr std::array kNames{"background", "acquire", "renewal", "background", "release"};
  return kNames[static_cast<std::size_t>(call)];
}

std::vector<SentCommand> lock_commands(const Record& record) {
  std::vector<SentCommand> all;
  for (const Message& command : record.history.messages) {
    if (is_lock_command(record, command)) all.emplace_back(record, command, command.client, 0);
  }
  return all;
}

Suspect suspect_write(const Record& record, EventIndex write, Nanos until) {
  const Event& e = record.event(write);
  const StoredKey* key = e.changes_key() ? record.changed_by(write) : nullptr;
  return {record.grant(e.grant), std::max(until, e.sent_at()), e.node, write,
          key == nullptr ? kNoEvent : key->set.event};
}

FaultyCommand faulty_command(const Record& record, const check::Finding& finding,
                             const Chain& chain) {
  const auto culprit = chain.culprit ? chain.culprit : suspect_of_diagnosis(record, finding, chain);
  FaultyCommand harmful = describe_suspect(record, culprit.value_or(Suspect()));
  FaultyCommand stuck = describe_suspect(record, chain.waiter.value_or(Suspect()));
  if (stuck.message) stuck.blocked_at = chain.waiter->until;
  if (harmful.text.empty()) return stuck;

  // The mistake is a renewal that was never sent, so no source line is to blame. Show the last
  // command only as a note.
  if (chain.blames(Cause::not_renewed, Excuse::watchdog_gives_up) && harmful.is_in_call) {
    harmful.facts.push_back(
        {"note", "No renewal followed this command", std::exchange(harmful.message, {})});
  }
  if (chain.diagnosis.cause == Cause::none && finding.is_avoidable_harm() &&
      finding.second_grant != 0) {
    const bool is_first = culprit->grant->id == finding.first_grant;
    const Grant* const other = record.grant(is_first ? finding.second_grant : finding.first_grant);
    const FaultyCommand last = describe_suspect(record, {other, finding.overlap.begin - 1});
    if (last.message) harmful.facts.push_back({"other", last.text, last.message});
  }

  const bool is_other_client = !stuck.text.empty() && chain.waiter->grant != culprit->grant;
  if (is_other_client) harmful.after.push_back(std::move(stuck.text));
  return harmful;
}

std::string triggering_command(const Record& record, const Event& hit, bool after_reply) {
  const Message* found = nullptr;
  for (const Message& command : record.history.messages) {
    if (command.client != hit.actor || !is_lock_command(record, command)) continue;
    const bool is_newer = found == nullptr || command.answered > found->answered;
    const bool was_answered = command.answered >= 0 && command.answered <= hit.at;
    if (after_reply ? was_answered && is_newer : found == nullptr && command.sent == hit.at) {
      found = &command;
    }
  }
  if (found == nullptr) return "";

  // Name the command and its key, but no token.
  const SentCommand sent(record, *found, hit.actor, 0);
  const std::string& text = found->text;
  if (!record.stores_locks(found->node)) {
    return fmt::format("process sends \"{}\" to {}", text, record.node(found->node));
  }
  const bool has_call = sent.call_name() != "background" && sent.actor == hit.actor;
  return fmt::format("{} sends {}", has_call ? sent.call_name() : "process",
                     name_of(*found) == "script"
                         ? "a script"
                         : text.substr(0, text.find(' ', text.find(' ') + 1)));
}

std::vector<std::pair<std::string_view, std::string>> FaultyCommand::rows() const {
  std::vector<std::pair<std::string_view, std::string>> all;
  all.reserve(before.size() + after.size() + 2);
  for (const std::string& line : before) all.emplace_back("before", line);
  if (!text.empty()) all.emplace_back("command", text);
  if (!script.empty()) all.emplace_back("script", script);
  for (const std::string& line : after) all.emplace_back("after", line);
  for (const Fact& fact : facts) all.emplace_back(fact.label, fact.text);
  return all;
}

}  // namespace holdfast::report
