#include "scenarios/format/fact.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "scenarios/format/duration.h"
#include "scenarios/format/enum_names.h"
#include "scenarios/format/nearest_name.h"

namespace holdfast::scenario {
namespace {

const EnumNames<FactEvent>& event_names() {
  static const EnumNames<FactEvent> words{
      {"acquired", FactEvent::acquired},   {"failed", FactEvent::failed},
      {"renewed", FactEvent::renewed},     {"lost", FactEvent::lost},
      {"released", FactEvent::released},   {"left", FactEvent::left},
      {"wrote", FactEvent::wrote},         {"was refused", FactEvent::was_refused},
      {"read", FactEvent::read},           {"executed", FactEvent::executed},
      {"deleted", FactEvent::deleted},     {"expired", FactEvent::expired},
      {"paused", FactEvent::paused},       {"crashed", FactEvent::crashed},
      {"restarted", FactEvent::restarted}, {"promoted", FactEvent::promoted}};
  return words;
}

const EnumNames<Fact::State>& state_names() {
  static const EnumNames<Fact::State> words{{"paused", Fact::State::paused},
                                            {"crashed", Fact::State::crashed},
                                            {"inside", Fact::State::inside},
                                            {"holding", Fact::State::holding}};
  return words;
}

std::vector<std::string> split(std::string_view text) {
  std::vector<std::string> words;
  std::string word;
  for (const char c : text) {
    if (c != ' ') {
      word += c;
    } else if (!word.empty()) {
      words.push_back(std::move(word));
      word.clear();
    }
  }
  if (!word.empty()) words.push_back(std::move(word));
  return words;
}

// A recursive-descent parser that stops at the first error.
class FactParser {
 public:
  explicit FactParser(std::string_view text) : words_(split(text)) {}

  std::variant<Fact, std::string> parse() {
    Fact fact;
    if (words_.empty()) return std::string("a \"requires\" entry must not be empty");
    fact.pattern.subject = take();
    fact.never = take_if("never");
    parse_event(fact.pattern);
    if (error_.empty()) parse_times(fact);
    if (error_.empty()) parse_relation(fact);
    if (error_.empty() && !done()) {
      fail(
          fmt::format("unexpected word \"{}\"; expected \"at least N times\", \"while\", "
                      "\"before\", \"after\" or the end",
                      words_[next_]));
    }
    if (!error_.empty()) return error_;
    return fact;
  }

 private:
  bool done() const { return next_ == words_.size(); }
  std::string_view peek(std::size_t ahead = 0) const {
    return next_ + ahead < words_.size() ? std::string_view(words_[next_ + ahead])
                                         : std::string_view();
  }
  std::string take() { return done() ? std::string() : words_[next_++]; }
  bool take_if(std::string_view word) {
    if (peek() != word) return false;
    ++next_;
    return true;
  }
  void fail(std::string message) {
    if (error_.empty()) error_ = std::move(message);
  }

  void parse_event(FactPattern& pattern) {
    std::string word = take();
    if (word == "was") word += ' ' + take();

    const auto event = event_names().find(word);
    if (!event) {
      fail(fmt::format("unknown event \"{}\" for \"{}\"{}", word, pattern.subject,
                       suggestion(word, event_names().words())));
      return;
    }
    pattern.event = *event;
    if (*event == FactEvent::failed) parse_outcomes(pattern, acquire_outcome_names());
    if (*event == FactEvent::released) parse_outcomes(pattern, release_outcome_names());
  }

  template <typename Outcome>
  void parse_outcomes(FactPattern& pattern, const EnumNames<Outcome>& words) {
    static const std::vector<std::string> kClauseKeywords{"at", "while", "before", "after"};
    if (done() ||
        std::find(kClauseKeywords.begin(), kClauseKeywords.end(), peek()) != kClauseKeywords.end())
      return;
    do {
      const std::string word = take();
      const auto outcome = words.find(word);
      if (!outcome) {
        fail(fmt::format("unknown outcome \"{}\"{}", word, suggestion(word, words.words())));
        return;
      }
      pattern.outcomes.push_back(static_cast<std::int64_t>(*outcome));
    } while (take_if("or"));
  }

  void parse_times(Fact& fact) {
    if (peek() != "at") return;
    const std::string number(peek(2));
    std::uint64_t times = 0;
    const auto [end, error] = std::from_chars(number.data(), number.data() + number.size(), times);
    const bool whole = error == std::errc() && end == number.data() + number.size() && times > 0;
    const bool unit = peek(3) == "times" || (times == 1 && peek(3) == "time");
    if (peek(1) != "least" || !whole || !unit) {
      fail("expected \"at least N times\", where N is a positive integer");
      return;
    }
    if (fact.never) fail("\"never\" cannot be combined with \"at least\"");
    fact.times = times;
    next_ += 4;
  }

  void parse_relation(Fact& fact) {
    if (take_if("while")) {
      fact.relation = Fact::Relation::during;
      parse_state(fact);
      return;
    }
    const bool before = take_if("before");
    if (!before && !take_if("after")) return;
    fact.relation = before ? Fact::Relation::before : Fact::Relation::after;
    if (done()) {
      fail("\"before\" and \"after\" need a duration (10s) or an event (B wrote)");
      return;
    }
    fact.time = parse_duration(peek());
    if (fact.time) {
      ++next_;
      return;
    }
    fact.reference.emplace();
    fact.reference->subject = take();
    if (done()) {
      fail(fmt::format("\"{}\" is not a duration (10s) or an event (B wrote)",
                       fact.reference->subject));
      return;
    }
    parse_event(*fact.reference);
  }

  void parse_state(Fact& fact) {
    fact.other = take();
    if (fact.other.empty() || !take_if("is")) {
      fail("expected \"while NAME is STATE\"");
      return;
    }
    const std::string word = take();
    const auto state = state_names().find(word);
    if (state) {
      fact.state = *state;
    } else {
      fail(fmt::format("unknown state \"{}\"{}", word, suggestion(word, state_names().words())));
    }
  }

  std::vector<std::string> words_;
  std::size_t next_ = 0;
  std::string error_;
};

}  // namespace

bool is_client_event(FactEvent event) {
  return event != FactEvent::executed && event != FactEvent::deleted &&
         event != FactEvent::expired && event != FactEvent::promoted;
}

bool is_server_event(FactEvent event) {
  return !is_client_event(event) || event == FactEvent::paused || event == FactEvent::crashed ||
         event == FactEvent::restarted;
}

std::variant<Fact, std::string> parse_fact(std::string_view text) {
  return FactParser(text).parse();
}

}  // namespace holdfast::scenario
