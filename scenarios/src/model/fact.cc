#include "scenarios/src/model/fact.h"

#include <fmt/format.h>

#include <sstream>
#include <stdexcept>
#include <utility>

#include "scenarios/src/model/duration.h"
#include "scenarios/src/model/enum_names.h"
#include "scenarios/src/model/nearest_name.h"

namespace holdfast::model {
namespace {

constexpr EnumNames<FactEvent> kEventNames{
    "acquired", "failed",   "renewed", "lost",    "released", "left",    "wrote",     "was refused",
    "read",     "executed", "deleted", "expired", "paused",   "crashed", "restarted", "promoted"};
constexpr EnumNames<Fact::State> kStateNames{"paused", "crashed", "inside", "holding"};

// A recursive-descent parser that throws std::invalid_argument at the first error.
class FactParser {
 public:
  explicit FactParser(const std::string& text) : rest_(text) { take(); }

  // Parses "SUBJECT [never] EVENT [at least N times] [while ... | before ... | after ...]".
  Fact parse() {
    Fact fact;
    fact.text = rest_.str();
    if (next_.empty()) fail("a \"requires\" entry must not be empty");
    fact.pattern.subject = take();
    fact.never = take_if("never");
    parse_event(fact.pattern);
    if (take_if("at")) parse_times(fact);

    if (take_if("while")) {
      parse_state(fact);
    } else if (next_ == "before" || next_ == "after") {
      parse_order(fact);
    }

    if (next_.empty()) return fact;
    fail(
        fmt::format("unexpected word \"{}\"; expected \"at least N times\", \"while\", "
                    "\"before\", \"after\" or the end",
                    next_));
  }

 private:
  [[noreturn]] static void fail(const std::string& message) {
    throw std::invalid_argument(message);
  }
  std::string take() {
    std::string word = std::exchange(next_, {});
    rest_ >> next_;
    return word;
  }
  bool take_if(std::string_view word) { return next_ == word && take() == word; }
  template <typename Enum>
  Enum take_one_of(const EnumNames<Enum>& names, std::string_view kind,
                   std::string_view context = "") {
    const std::string word = take_if("was") ? "was " + take() : take();
    if (const auto value = names.find(word)) return *value;
    fail(
        fmt::format("unknown {} \"{}\"{}{}", kind, word, context, suggestion(word, names.words())));
  }

  void parse_event(FactPattern& pattern) {
    pattern.event = take_one_of(kEventNames, "event", " for \"" + pattern.subject + '"');
    if (pattern.event == FactEvent::failed) parse_outcomes(pattern, kAcquireOutcomeNames);
    if (pattern.event == FactEvent::released) parse_outcomes(pattern, kReleaseOutcomeNames);
  }

  void parse_outcomes(FactPattern& pattern, const auto& names) {
    for (const std::string_view end : {"", "at", "while", "before", "after"}) {
      if (next_ == end) return;
    }
    do {
      pattern.outcomes.push_back(static_cast<std::int64_t>(take_one_of(names, "outcome")));
    } while (take_if("or"));
  }

  void parse_times(Fact& fact) {
    fact.times = take_if("least") ? parse_number<std::uint64_t>(take()).value_or(0) : 0;
    const bool has_unit = take_if("times") || (fact.times == 1 && take_if("time"));
    if (fact.times == 0 || !has_unit) {
      fail("expected \"at least N times\", where N is a positive integer");
    }
    if (fact.never) fail("\"never\" cannot be combined with \"at least\"");
  }

  void parse_order(Fact& fact) {
    fact.relation = take() == "before" ? Fact::Relation::before : Fact::Relation::after;
    const std::string word = take();
    if (word.empty()) fail("\"before\" and \"after\" need a duration (10s) or an event (B wrote)");
    fact.time = parse_duration(word);
    if (fact.time) return;
    if (next_.empty()) fail('"' + word + "\" is not a duration (10s) or an event (B wrote)");
    parse_event(fact.reference.emplace(FactPattern{word}));
  }

  void parse_state(Fact& fact) {
    fact.relation = Fact::Relation::during;
    fact.other = take();
    if (!take_if("is")) fail("expected \"while NAME is STATE\"");
    fact.state = take_one_of(kStateNames, "state");
  }

  std::istringstream rest_;
  std::string next_;  // The next word, or empty at the end.
};

}  // namespace

std::variant<Fact, std::string> parse_fact(std::string_view text) {
  try {
    return FactParser(std::string(text)).parse();
  } catch (const std::invalid_argument& error) {
    return std::string(error.what());
  }
}

}  // namespace holdfast::model
