#include "tests/conformance/differential/compare.h"

#include <algorithm>
#include <array>
#include <vector>

#include "tests/conformance/differential/command_generator.h"
#include "tests/conformance/harness/expectation.h"

namespace holdfast::conformance {
namespace {

std::string lower_case(std::string_view word) {
  std::string result(word);
  for (char& letter : result) {
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
  }
  return result;
}

// Sorts elements recursively. `pairs` keeps the fields and values of HGETALL together.
void sort_elements(Reply& reply, bool pairs) {
  auto& elements = reply.elements;
  for (Reply& element : elements) sort_elements(element, false);
  if (pairs && elements.size() % 2 == 0) {
    std::vector<Reply> paired;
    for (std::size_t i = 0; i < elements.size(); i += 2) {
      paired.push_back(Reply::array({elements[i], elements[i + 1]}));
    }
    elements = std::move(paired);
  }
  std::sort(elements.begin(), elements.end(), [](const Reply& left, const Reply& right) {
    return reply_text(left) < reply_text(right);
  });
}

// Collects the channel names of matching replies, including those nested in an EXEC reply.
template <class IsOfKind>
void gather_names(std::vector<Reply>& replies, IsOfKind is_of_kind, std::vector<Reply*>& names) {
  for (Reply& reply : replies) {
    if (reply.elements.size() > 1 && is_of_kind(reply.elements[0].text)) {
      names.push_back(&reply.elements[1]);
    } else {
      gather_names(reply.elements, is_of_kind, names);
    }
  }
}

// Sorts the channel names among matching replies, which Redis sends in hash table order.
template <class IsOfKind>
void sort_names(std::vector<Reply>& replies, IsOfKind is_of_kind) {
  std::vector<Reply*> names;
  gather_names(replies, is_of_kind, names);
  std::vector<Reply> sorted;
  for (const Reply* name : names) sorted.push_back(*name);
  std::sort(sorted.begin(), sorted.end(), [](const Reply& left, const Reply& right) {
    return reply_text(left) < reply_text(right);
  });
  for (std::size_t i = 0; i < names.size(); ++i) *names[i] = std::move(sorted[i]);
}

bool is_unsubscribe(std::string_view kind) { return kind.ends_with("unsubscribe"); }
bool is_pmessage(std::string_view kind) { return kind == "pmessage"; }

// Formats the replies to one pipeline, and sorts those whose order is unspecified.
class ReplyNormalizer {
 public:
  // `earlier_unordered` is true if an unordered reply to an earlier command may still arrive.
  ReplyNormalizer(std::span<const Command> commands, bool earlier_unordered)
      : earlier_unordered_(earlier_unordered) {
    for (const Command& command : commands) {
      names_.push_back(lower_case(command[0]));
      const bool is_alone = command.size() == 1;
      if (is_alone && names_.back().ends_with("unsubscribe")) unsubscribes_all_ = true;
      // The transaction may contain an UNSUBSCRIBE.
      if (names_.back() == "exec") unsubscribes_all_ = true;
    }
  }

  std::string text(std::vector<Reply> replies) const {
    if (unsubscribes_all_) sort_names(replies, is_unsubscribe);
    sort_names(replies, is_pmessage);
    const bool unordered = earlier_unordered_ || any_unordered();
    std::string text;
    for (std::size_t i = 0; i < replies.size(); ++i) {
      const bool known = replies.size() == names_.size();
      if (known ? has_unordered_reply(names_[i]) : unordered) {
        sort_elements(replies[i], known && names_[i] == "hgetall");
      }
      text += (i == 0 ? "" : "  ") + reply_text(replies[i]);
    }
    return text.empty() ? "nothing" : text;
  }

  bool any_unordered() const {
    return std::any_of(names_.begin(), names_.end(), has_unordered_reply);
  }

 private:
  std::vector<std::string> names_;
  bool earlier_unordered_ = false;
  bool unsubscribes_all_ = false;
};

// Returns the INFO counters that must be equal on both targets.
std::string counts(Target& target) {
  const std::string info = target.info();
  std::string text;
  for (const std::string_view name :
       {"keyspace_hits:", "keyspace_misses:", "rdb_changes_since_last_save:"}) {
    const std::size_t begin = std::min(info.find(name), info.size());
    text += info.substr(begin, info.find('\r', begin) - begin) + "  ";
  }
  return text;
}

class Run {
 public:
  Run(const Sequence& sequence, Target& first, Target& second, Counters counters)
      : sequence_(sequence), first_(first), second_(second), counters_(counters) {}

  std::optional<Difference> run() {
    first_.begin();
    second_.begin();
    for (std::size_t at = 0; at < sequence_.size() && !difference_;) at = step(at);
    if (!difference_ && !roles_changed_ && counters_ == Counters::compared) compare_counts();
    return difference_;
  }

 private:
  void compare_counts() {
    const std::string first = counts(first_);
    const std::string second = counts(second_);
    if (first != second) difference_ = {sequence_.size() - 1, 0, first, second};
  }
  // Runs a step and any steps pipelined with it. Returns the index of the next step.
  std::size_t step(std::size_t at) {
    const FuzzStep& step = sequence_[at];
    std::vector<Command> commands;
    if (step.roles != Roles::unchanged) {
      first_.change_roles(step.roles);
      second_.change_roles(step.roles);
      roles_changed_ = settle_ = true;
      ++at;
    } else if (step.command.empty()) {
      first_.step_clocks(step.clock_step);
      second_.step_clocks(step.clock_step);
      settle_ = true;
      ++at;
    } else {
      at = gather(at, commands);
      if (step.connection == kOnReplica) {
        first_.wait_for_replica();
        second_.wait_for_replica();
      }
      first_.send(step.connection, commands);
      second_.send(step.connection, commands);
    }
    check(at - 1, step.connection, commands);
    return at;
  }

  std::size_t gather(std::size_t at, std::vector<Command>& commands) {
    const int connection = sequence_[at].connection;
    while (true) {
      commands.push_back(sequence_[at].command);
      // Stop pipelining once a client has blocked. Redis resumes such a client after the whole
      // pipeline that unblocked it, the simulator after the single command. Both orders are valid.
      const bool pipelined = sequence_[at].pipelined && !has_blocked_;
      ++at;
      if (!pipelined || at == sequence_.size() || sequence_[at].connection != connection ||
          sequence_[at].command.empty()) {
        return at;
      }
    }
  }

  void check(std::size_t at, int sent_to, std::span<const Command> commands) {
    std::vector<std::vector<Reply>> received;
    for (int connection = 0; connection < kAllConnections; ++connection) {
      received.push_back(first_.take(connection, 0));
    }
    // The client is blocked. The server must read its command before the next one is sent.
    if (received[static_cast<std::size_t>(sent_to)].size() < commands.size()) {
      settle_ = has_blocked_ = true;
    }
    if (std::exchange(settle_, roles_changed_)) second_.settle();
    for (int connection = 0; connection < kAllConnections; ++connection) {
      const auto index = static_cast<std::size_t>(connection);
      const auto& here = received[index];
      const ReplyNormalizer normalizer(
          connection == sent_to ? commands : std::span<const Command>(), sent_unordered_[index]);
      sent_unordered_[index] = sent_unordered_[index] || normalizer.any_unordered();
      const std::string first = normalizer.text(here);
      const std::string second = normalizer.text(second_.take(connection, here.size()));
      if (first == second) continue;
      difference_ = {at, connection, first, second};
      return;
    }
  }

  std::array<bool, kAllConnections> sent_unordered_ = {};
  const Sequence& sequence_;
  Target& first_;
  Target& second_;
  Counters counters_;
  bool settle_ = false;
  bool has_blocked_ = false;    // Some client has blocked during this sequence.
  bool roles_changed_ = false;  // After a role change, every step waits for replication.
  std::optional<Difference> difference_;
};

// Returns the sequence without `count` steps starting at `from`.
Sequence without(const Sequence& sequence, std::size_t from, std::size_t count) {
  Sequence rest(sequence.begin(), sequence.begin() + static_cast<std::ptrdiff_t>(from));
  rest.insert(
      rest.end(),
      sequence.begin() + static_cast<std::ptrdiff_t>(std::min(from + count, sequence.size())),
      sequence.end());
  return rest;
}

}  // namespace

std::optional<Difference> compare(const Sequence& sequence, Target& first, Target& second,
                                  Counters counters) {
  return Run(sequence, first, second, counters).run();
}

Sequence shrink(Sequence sequence, Target& first, Target& second, Counters counters) {
  const auto differs = [&](const Sequence& candidate) {
    return compare(candidate, first, second, counters).has_value();
  };
  if (const auto found = compare(sequence, first, second, counters))
    sequence.resize(found->step + 1);
  for (std::size_t size = std::max<std::size_t>(sequence.size() / 2, 1);; size /= 2) {
    for (std::size_t from = 0; from < sequence.size();) {
      Sequence candidate = without(sequence, from, size);
      if (!candidate.empty() && differs(candidate)) {
        sequence = std::move(candidate);
      } else {
        from += size;
      }
    }
    if (size == 1) break;
  }
  for (FuzzStep& step : sequence) {  // Try each step unpipelined and on connection 0.
    const FuzzStep before = step;
    step.pipelined = false;
    if (step.connection != kOnReplica) step.connection = 0;
    if (!differs(sequence)) step = before;
  }
  return sequence;
}

}  // namespace holdfast::conformance
