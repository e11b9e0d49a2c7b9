#include "reports/explain/chain.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <initializer_list>
#include <string_view>
#include <tuple>

#include "reports/explain/text.h"

namespace holdfast::report {
namespace {

using history::Event;
using history::Kind;

// In a live run, different processes log a fault and its effect. The effect may therefore appear up
// to this much earlier than the fault.
constexpr history::Nanos kLogSkew = 50'000'000;

bool is_name_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         c == '-';
}

// Returns true if `text` contains `name` as a whole word.
bool contains_word(const std::string& text, const std::string& name) {
  if (name.empty() || name == "?") return false;
  for (std::size_t at = text.find(name); at != std::string::npos; at = text.find(name, at + 1)) {
    const std::size_t end = at + name.size();
    const bool begins = at == 0 || !is_name_character(text[at - 1]);
    const bool ends = end == text.size() || !is_name_character(text[end]);
    if (begins && ends) return true;
  }
  return false;
}

// Describes an effect. For a pause, includes its end: "A was paused until 17.100 s".
std::string effect_text(const Record& record, EventIndex index) {
  const Event& e = record.event(index);
  std::string text = describe(record.history, e);
  Kind ended = Kind::none;
  if (e.kind == Kind::process_paused) ended = Kind::process_resumed;
  if (e.kind == Kind::node_paused) ended = Kind::node_resumed;
  if (ended == Kind::none) return text;
  for (EventIndex i = index; i < record.history.events.size(); ++i) {
    const Event& later = record.event(i);
    const bool same_scope = !later.is(Kind::process_resumed) || ended != later.kind ||
                            later.pause_scope() == e.pause_scope();
    if (later.kind == ended && same_scope && later.actor == e.actor && later.node == e.node) {
      return fmt::format("{} until {}", text, seconds(later.at));
    }
  }
  return text + " and never resumed";
}

// Identical effects on several targets are merged if they are less than 100 ms apart.
constexpr history::Nanos kMergeWindow = 100'000'000;

// Returns the text that follows the list of targets in a merged step, or "" if this kind of effect
// is never merged.
std::string predicate_of(const Record& record, EventIndex index, const std::string& text) {
  const Event& e = record.event(index);
  switch (e.kind) {
    case Kind::link_down:
      return e.link_failure() == history::LinkFailure::hold
                 ? "stopped delivering data"
                 : (e.link_failure() == history::LinkFailure::refuse
                        ? "started refusing connections"
                        : "were reset");
    case Kind::replication_held:
      return "stalled";
    case Kind::process_paused:
    case Kind::process_crashed:
      return text.substr(actor_name(record.history, e.actor).size() + 1);
    case Kind::node_paused:
    case Kind::node_crashed:
      return text.substr(node_name(record.history, e.node).size() + 1);
    default:
      return "";
  }
}

// Formats fault numbers as "F1, F2 and F5".
std::string numbered(const std::vector<std::uint32_t>& faults) {
  std::vector<std::string> names;
  names.reserve(faults.size());
  for (const std::uint32_t fault : faults) names.push_back(fmt::format("F{}", fault));
  return listed(names);
}

// Lists faults after a label. Descriptions are included for up to two faults. Returns "" for an
// empty list.
std::string labelled_faults(const Record& record, const std::string& what,
                            const std::vector<std::uint32_t>& faults) {
  if (faults.empty()) return "";
  if (faults.size() > 2) return what + numbered(faults);
  std::string text = what + fault_name(record.history, faults.front());
  if (faults.size() > 1) text += "; " + fault_name(record.history, faults.back());
  return text;
}

// Returns the first two words of a fault's description, which are used to group similar faults.
std::string kind_of_fault(const Record& record, std::uint32_t fault) {
  if (fault >= record.history.fault_text.size()) return "";
  const std::string& text = record.history.fault_text[fault];
  return text.substr(0, text.find(' ', text.find(' ') + 1));
}

std::string plural(const std::string& predicate) {
  return predicate.starts_with("was ") ? "were " + predicate.substr(4) : predicate;
}

std::string target_of(const Record& record, EventIndex index) {
  const Event& e = record.event(index);
  const std::string node = node_name(record.history, e.node);
  if (e.kind == Kind::link_down) {
    return fmt::format("{}-{}", actor_name(record.history, e.actor), node);
  }
  return e.node != 0 ? node : actor_name(record.history, e.actor);
}

// Returns true if a fault with this description can produce the effect. For example, a promotion by
// Sentinel must not be attributed to a clock fault on the same server.
// The prefixes must match the descriptions in scenarios/format/fault_kinds.cc.
bool can_cause(const std::string& fault, Kind effect) {
  const auto begins = [&fault](std::initializer_list<std::string_view> words) {
    return std::any_of(words.begin(), words.end(),
                       [&fault](std::string_view word) { return fault.starts_with(word); });
  };
  switch (effect) {
    case Kind::node_promoted:
      return begins({"promote "});
    case Kind::node_demoted:
      return fault.find(" as a replica of ") != std::string::npos;
    case Kind::node_crashed:
    case Kind::process_crashed:
      return begins({"crash ", "cut the power ", "restart "});
    case Kind::node_paused:
    case Kind::process_paused:
      return begins({"pause "});
    case Kind::clock_stepped:
    case Kind::clock_rate:
      return fault.find("the clock") != std::string::npos;
    default:
      return true;
  }
}

}  // namespace

bool fault_mentions(const Record& record, std::int64_t fault, const std::string& name) {
  const auto& texts = record.history.fault_text;
  const bool known = fault > 0 && static_cast<std::size_t>(fault) < texts.size();
  return known && contains_word(texts[static_cast<std::size_t>(fault)], name);
}

std::uint32_t fault_behind(const Record& record, EventIndex effect) {
  const Event& e = record.event(effect);
  std::vector<std::string> involved = {actor_name(record.history, e.actor),
                                       node_name(record.history, e.node)};
  for (const history::NodeSetup& node : record.history.setup.nodes) {
    if (e.kind == Kind::replication_held && node.node == e.node) {
      involved.push_back(node_name(record.history, node.replica_of));
    }
  }
  std::uint32_t found = 0;
  // Candidates are ranked by matching names, then by distance in time, then by distance in the
  // history.
  std::tuple<std::int64_t, history::Nanos, std::int64_t> nearest;
  for (EventIndex i = 0; i < record.history.events.size(); ++i) {
    const Event& fault = record.event(i);
    if (fault.kind != Kind::fault_fired || fault.at > e.at + kLogSkew || fault.fault_number() <= 0)
      continue;
    if (static_cast<std::size_t>(fault.fault_number()) >= record.history.fault_text.size())
      continue;
    const std::string& text =
        record.history.fault_text[static_cast<std::size_t>(fault.fault_number())];
    if (!can_cause(text, e.kind)) continue;
    const std::int64_t named =
        std::count_if(involved.begin(), involved.end(),
                      [&text](const std::string& name) { return contains_word(text, name); });
    const std::tuple distance{-named, std::abs(fault.at - e.at),
                              std::abs(std::int64_t{i} - std::int64_t{effect})};
    if (named == 0 || (found != 0 && distance >= nearest)) continue;
    found = static_cast<std::uint32_t>(fault.fault_number());
    nearest = distance;
  }
  return found;
}

void Chain::add(Step step) {
  for (Step& known : steps_) {
    if (known.event != step.event) continue;
    const int weight = std::max(known.weight, step.weight);
    const bool better = step.faults.empty() == known.faults.empty() ? step.weight > known.weight
                                                                    : known.faults.empty();
    if (better) known = std::move(step);
    known.weight = weight;
    return;
  }
  steps_.push_back(std::move(step));
}

void Chain::add(EventIndex event, int weight, std::string text) {
  if (event == kNoEvent || event >= record_.history.events.size()) return;
  add(Step{event, weight, std::move(text)});
}

void Chain::add(EventIndex event, int weight) {
  if (event == kNoEvent || event >= record_.history.events.size()) return;
  add(Step{event, weight, describe(record_.history, record_.event(event))});
}

void Chain::add_effect(EventIndex effect, int weight) {
  if (effect == kNoEvent || effect >= record_.history.events.size()) return;
  const std::uint32_t fault = fault_behind(record_, effect);
  if (is_redundant(fault)) return;
  Step step{effect, weight, effect_text(record_, effect)};
  if (fault != 0) step.faults.push_back(fault);
  step.names_faults = true;
  step.predicate = predicate_of(record_, effect, step.text);
  step.targets.push_back(target_of(record_, effect));
  add(std::move(step));
}

void Chain::add_effects(const std::vector<EventIndex>& effects, int weight, std::string text) {
  if (effects.empty()) return;
  if (std::all_of(effects.begin(), effects.end(), [this](EventIndex effect) {
        return is_redundant(fault_behind(record_, effect));
      })) {
    return;
  }
  Step step{effects.front(), weight, std::move(text)};
  for (const EventIndex effect : effects) {
    const std::uint32_t fault = fault_behind(record_, effect);
    if (fault == 0 || is_redundant(fault)) continue;
    if (contains(step.faults, fault)) continue;
    step.faults.push_back(fault);
  }
  std::sort(step.faults.begin(), step.faults.end());
  step.names_faults = true;
  add(std::move(step));
}

void Chain::add_caused_by(const std::vector<std::uint32_t>& faults, EventIndex event, int weight,
                          std::string text) {
  Step step{event, weight, std::move(text), faults, true};
  std::erase_if(step.faults, [this](std::uint32_t fault) { return is_redundant(fault); });
  std::sort(step.faults.begin(), step.faults.end());
  step.faults.erase(std::unique(step.faults.begin(), step.faults.end()), step.faults.end());
  add(std::move(step));
}

bool Chain::is_redundant(std::uint32_t fault) const {
  return redundant_faults_ && std::find(redundant_faults_->begin(), redundant_faults_->end(),
                                        fault) != redundant_faults_->end();
}

void Chain::dismiss(EventIndex effect) {
  if (redundant_faults_) return;  // Replay results take precedence over this heuristic.
  if (const std::uint32_t fault = fault_behind(record_, effect); fault != 0) {
    dismissed_.push_back(fault);
  }
}

void Chain::add_remaining_faults(EventIndex violation, EventIndex end) {
  for (EventIndex i = 0; i < end && i < record_.history.events.size(); ++i) {
    const Event& e = record_.event(i);
    if (e.kind != Kind::fault_fired || e.fault_number() <= 0) continue;
    const auto fault = static_cast<std::uint32_t>(e.fault_number());
    const bool known = std::any_of(steps_.begin(), steps_.end(), [fault](const Step& step) {
      return contains(step.faults, fault);
    });
    const bool dismissed = contains(dismissed_, fault);
    if (known || dismissed) continue;
    if (!redundant_faults_ || is_redundant(fault) || i >= violation) {
      dismissed_.push_back(fault);
      continue;
    }
    Step step{i, weight::kUnexplainedFault, describe(record_.history, e), {fault}};
    step.targets.push_back(fmt::format("F{}", fault));
    step.predicate = kind_of_fault(record_, fault);
    add(std::move(step));
  }
}

// Appends the responsible faults to a step's text: "(F1: pause A for 15 s)" or "(F1 and F2)".
std::string Chain::full_text(const Step& step) const {
  if (!step.names_faults || step.faults.empty()) return step.text;
  if (step.faults.size() == 1) {
    return fmt::format("{} ({})", step.text, fault_name(record_.history, step.faults.front()));
  }
  return fmt::format("{} ({})", step.text, numbered(step.faults));
}

// Returns the steps in event order, with similar ones merged.
std::vector<Chain::Step> Chain::merged() const {
  std::vector<Step> all = steps_;
  std::sort(all.begin(), all.end(), [](const Step& a, const Step& b) { return a.event < b.event; });
  std::vector<Step> result;
  for (Step& step : all) {
    const Event& e = record_.event(step.event);
    const auto same = std::find_if(result.begin(), result.end(), [&](const Step& before) {
      const Event& first = record_.event(before.event);
      return !step.predicate.empty() && before.predicate == step.predicate &&
             first.kind == e.kind && e.at - first.at < kMergeWindow;
    });
    if (same == result.end()) {
      result.push_back(std::move(step));
      continue;
    }
    const std::string& target = step.targets.front();
    if (!contains(same->targets, target)) {
      same->targets.push_back(target);
    }
    same->weight = std::max(same->weight, step.weight);
    for (const std::uint32_t fault : step.faults) {
      auto& faults = same->faults;
      if (!contains(faults, fault)) faults.push_back(fault);
    }
    std::sort(same->faults.begin(), same->faults.end());
    if (same->targets.size() > 1 && e.kind == Kind::fault_fired) {
      same->text = fmt::format("faults {}: {}, and similar", numbered(same->faults),
                               record_.history.fault_text[same->faults.front()]);
    } else if (same->targets.size() > 1) {
      const char* what = e.kind == Kind::link_down          ? "the links "
                         : e.kind == Kind::replication_held ? "replication to "
                                                            : "";
      same->text = fmt::format("{}{} {}", what, listed(same->targets), plural(same->predicate));
    }
  }
  return result;
}

// Lists the faults that were dismissed or whose steps were dropped.
std::string Chain::other_faults(const std::vector<Step>& dropped,
                                const std::vector<Step>& kept) const {
  std::vector<std::uint32_t> faults = dismissed_;
  for (const Step& step : dropped) {
    if (step.weight <= weight::kContext) continue;
    faults.insert(faults.end(), step.faults.begin(), step.faults.end());
  }
  std::erase_if(faults, [&kept](std::uint32_t fault) {
    return std::any_of(kept.begin(), kept.end(),
                       [fault](const Step& one) { return contains(one.faults, fault); });
  });
  std::sort(faults.begin(), faults.end());
  faults.erase(std::unique(faults.begin(), faults.end()), faults.end());
  std::vector<std::uint32_t> redundant = faults;
  std::erase_if(faults, [this](std::uint32_t fault) { return is_redundant(fault); });
  std::erase_if(redundant, [this](std::uint32_t fault) { return !is_redundant(fault); });
  const std::string others = labelled_faults(record_, "other faults: ", faults);
  const std::string redundant_faults =
      labelled_faults(record_, "not needed for the violation: ", redundant);
  return others + (others.empty() || redundant_faults.empty() ? "" : "; ") + redundant_faults;
}

Chain::Result Chain::build() const {
  std::vector<Step> kept = merged();
  std::sort(kept.begin(), kept.end(), [](const Step& a, const Step& b) {
    return a.weight != b.weight ? a.weight > b.weight : a.event < b.event;
  });
  std::size_t count = 0;
  while (count < kept.size() && kept[count].weight > weight::kFiller) ++count;
  const std::size_t most = std::min(kept.size(), std::clamp(count, kMinSteps, kMaxSteps));
  const std::vector<Step> dropped(kept.begin() + static_cast<std::ptrdiff_t>(most), kept.end());
  kept.resize(most);
  // A clock change is recorded after the expiry that it causes. Show the cause first.
  const auto order = [this](const Step& step) {
    const Event& e = record_.event(step.event);
    const bool clock = e.kind == Kind::clock_stepped || e.kind == Kind::clock_rate;
    return std::tuple{e.at, clock ? 0 : 1, step.event};
  };
  std::sort(kept.begin(), kept.end(),
            [&order](const Step& a, const Step& b) { return order(a) < order(b); });
  Result result{{}, other_faults(dropped, kept)};
  result.causes.reserve(kept.size());
  for (const Step& step : kept) {
    const std::uint32_t fault = step.faults.empty() ? 0 : step.faults.front();
    result.causes.push_back({record_.event(step.event).at, full_text(step), step.event, fault});
  }
  return result;
}

}  // namespace holdfast::report
