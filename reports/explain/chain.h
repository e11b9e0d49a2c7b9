// Collects the steps that led to a violation and selects the most important ones.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "reports/check/finding.h"
#include "reports/check/record/record.h"
#include "reports/explain/text.h"
#include "reports/report.h"

namespace holdfast::report {

// The importance of a step. If there are too many steps, those with the lowest weight are dropped.
namespace weight {
inline constexpr int kViolation = 100;
inline constexpr int kFault = 90;             // A fault that led to the violation.
inline constexpr int kKeyLoss = 85;           // The loss of a key.
inline constexpr int kAcquire = 80;           // The first holder's acquire.
inline constexpr int kIndirect = 70;          // An indirect cause.
inline constexpr int kUnexplainedFault = 67;  // A necessary fault that no other step mentions.
inline constexpr int kLateWrite = 65;         // A write that resulted from an overlap.
inline constexpr int kAccess = 60;
inline constexpr int kContext = 40;
inline constexpr int kFiller = 10;  // Used only to reach the minimum number of steps.
}  // namespace weight

// Tracers offer every step that may matter, in any order, and build() selects from them. Each step
// belongs to one event of the history. add() and add_effect() ignore kNoEvent.
class Chain {
 public:
  static constexpr std::size_t kMinSteps = 3;
  static constexpr std::size_t kMaxSteps = 7;

  // Effects that ended before the event `since` are ignored. The diagnosis's event is the decisive
  // step.
  explicit Chain(const Record& record, RedundantFaults redundant_faults = std::nullopt,
                 EventIndex since = 0, Diagnosis found = {});

  const Diagnosis diagnosis;
  bool blames(auto... causes) const { return diagnosis.is(causes...); }

  // Adds a step. If the event already has one, keeps the text that names a fault or, failing that,
  // the text with the higher weight.
  void add(EventIndex event, int weight, std::string text);
  // Adds a step with the event's standard description.
  void add(EventIndex event, int weight);
  // Adds the effect of a fault, such as a pause or crash, and names the fault if it is known.
  void add_effect(EventIndex effect, int weight);
  // Adds one step for several effects, at the time of the first.
  void add_effects(const std::vector<EventIndex>& effects, int weight, std::string text);
  // Adds what the faults did to the servers and to `clients` before the event `end`. No rule
  // guesses which of them mattered: only a replay can show that one is not needed.
  void add_faults(const std::vector<history::ActorId>& clients, EventIndex end);
  // Notes that a key has lasted for its whole TTL without any renewal, which no server can change.
  void spare_servers() { are_servers_spared_ = true; }
  // Notes that some text blames `effect`, so that its fault is never called unnecessary.
  void rely_on(EventIndex effect);
  // Returns true if a replay reproduced the violation without the cause of `effect`.
  bool is_unnecessary(EventIndex effect) const;
  // Makes the step of `event` the decisive one, because it tells the diagnosis better.
  void mark_decisive(EventIndex event);
  // Calls mark_decisive() if the diagnosis blames a failover or an ignored WAIT.
  void mark_failover(EventIndex event) {
    if (blames(Excuse::failover, Cause::wait_ignored)) mark_decisive(event);
  }
  EventIndex decisive() const { return decisive_; }

  // Accounts for the initial clocks and the faults before `end` that no step mentions. Each becomes
  // a step if it precedes `violation` and replays showed it to be necessary. The remaining faults
  // are listed separately.
  void add_remaining_faults(EventIndex violation, EventIndex end);

  struct Result {
    std::vector<CausalStep> causes;
    std::string other_faults;  // Lists the faults that `causes` does not mention.
    CausalStep decisive = {};  // Defaults to the most important step.
  };
  // Merges similar steps and returns the kMaxSteps most important ones in chronological order.
  Result build() const;

 private:
  struct Step {
    EventIndex event = kNoEvent;
    int weight = 0;
    std::string text;
    std::set<std::uint32_t> faults = {};
    bool names_faults = false;  // If true, `faults` is appended to the text.
    // What the effect hit. Only steps with targets can be merged, as in "n1 and n2 crashed".
    std::vector<std::string> targets = {};
  };
  void add(Step step);
  void limit_repetitions(const history::Event& added);
  void absorb(Step& first, Step& next) const;
  std::vector<Step> merged() const;
  CausalStep cause(const Step& step, bool is_brief = false) const;
  std::string other_faults(const std::vector<Step>& dropped, const std::vector<Step>& kept) const;

  bool is_redundant(std::uint32_t fault) const;

  const Record& record_;
  RedundantFaults redundant_faults_;
  EventIndex since_;
  std::vector<Step> steps_;
  std::set<std::uint32_t> dismissed_;  // The faults to list separately, unless a step names them.
  std::set<std::uint32_t> relied_on_;  // The faults that some text blames.
  EventIndex decisive_ = kNoEvent;
  bool are_servers_spared_ = false;
};

}  // namespace holdfast::report
