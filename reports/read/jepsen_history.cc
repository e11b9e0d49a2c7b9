// Checks that a Jepsen history is linearizable under the mutex model of Knossos: an acquire needs a
// free lock, and a release by any process needs a held one.
#include <algorithm>
#include <array>
#include <charconv>
#include <deque>
#include <map>
#include <set>

#include "reports/read/check_history.h"
#include "reports/read/json_fields.h"
#include "reports/text/plain_text.h"

namespace holdfast::report {
namespace {

using check::Check;
using history::Kind;

// Splits EDN or JSON into tokens and forms. It does not recurse, so any depth of nesting is safe.
class EdnReader {
 public:
  explicit EdnReader(LineReader& lines) : lines_(lines) {}

  // Returns the next bracket or atom that #_ does not discard, or "" at the end of the input.
  std::string next() {
    std::string text = token();
    for (std::size_t discards = 0; discards > 0 || text == "#_"; text = token()) {
      text == "#_" ? ++discards : --discards;
      if (text != "#_") form(text);
    }
    return text;
  }

  // Reads the rest of the form that starts with the token `text`, and returns the whole form.
  std::string form(std::string text) {
    std::string closers;
    for (std::string part = text;; part = token(), text += " " + part) {
      if (part.empty()) {
        throw FormatError("the file ends inside an operation; remove that operation");
      }
      if (const auto kind = kOpeners.find(part[0]); kind != kOpeners.npos) {
        closers += kClosers[kind];
      } else if (kClosers.find(part[0]) != kClosers.npos) {
        if (!closers.ends_with(part)) throw FormatError("unexpected '{}'", part);
        closers.pop_back();
      }
      if (closers.empty()) return text;
    }
  }

  // Reads the start of the value that follows a key. Translates JSON, in which "type":"ok" is the
  // EDN :type :ok.
  std::string value_of(std::string& key) {
    std::string value = next();
    if (!key.starts_with('"') || !value.starts_with(':')) return value;
    key = keyword(key);
    value = value == ":" ? next() : value.substr(1);
    if (value.starts_with('"')) return keyword(value);
    return value == "null" ? "nil" : value;
  }

  // Returns true if the input has ended inside the operation that began at the last call of
  // begin_operation(). A missing quote or bracket instead swallows the later operations.
  bool is_cut_off() const {
    return lines_.text.empty() && operation_.find("process") == operation_.rfind("process");
  }
  void begin_operation() { operation_.clear(); }

 private:
  static std::string keyword(const std::string& quoted) {
    const std::string word = quoted.substr(1, quoted.size() - 2);
    return word.starts_with(':') ? word : ':' + word;
  }

  static constexpr std::string_view kOpeners = "([{", kClosers = ")]}";

  // Skips comments and tags. The # of a set or a regular expression counts as a tag.
  std::string token() {
    for (const std::string& line = lines_.text;;) {
      const std::size_t begin = line.find_first_not_of(" \t\r,", std::exchange(at_, 0));
      if (begin == line.npos || line[begin] == ';') {
        if (!lines_.next()) return "";
        continue;
      }
      if (line[begin] == '"') return string_literal(begin);
      if (line.compare(begin, 2, "#_") == 0) {  // Needs no delimiter.
        at_ = begin + 2;
        return "#_";
      }
      at_ = line.find_first_of(" \t\r,;\"()[]{}", line[begin] == '\\' ? begin + 2 : begin);
      at_ = std::max(at_, begin + 1);
      std::string text = line.substr(begin, at_ - begin);
      operation_ += text;
      if (text[0] != '#' || text[1] == '#' || text[1] == '\'') return text;
    }
  }

  std::string string_literal(std::size_t begin) {
    const std::uint32_t first_line = lines_.number;
    const std::size_t start = operation_.size();
    for (at_ = begin + 1;; at_ = begin = 0) {
      for (; at_ < lines_.text.size(); at_ += lines_.text[at_] == '\\' ? 2U : 1U) {
        if (lines_.text[at_] == '"') {
          return operation_.append(lines_.text, begin, ++at_ - begin).substr(start);
        }
      }
      operation_.append(lines_.text, begin);
      if (!lines_.next()) throw FormatError("the string from line {} has no end", first_line);
    }
  }

  LineReader& lines_;
  std::size_t at_ = 0;
  std::string operation_;  // Its atoms and strings so far.
};

struct JepsenHistory {
  enum class Type : std::uint8_t { invoke, ok, fail, info };
  static constexpr std::array kTypes = {":invoke", ":ok", ":fail", ":info"};
  static constexpr std::array kFunctions = {":acquire", ":release", ":lock", ":unlock"};
  static constexpr std::uint32_t kNone = UINT32_MAX;
  struct Entry {
    std::int64_t index = 0, time = 0;
    std::uint32_t line = 0, process = 0, lock = 0;
    std::uint32_t partner = kNone;  // The position of the completion, or of the invocation.
    Type type = Type::invoke;
    bool release = false;
  };
  struct Lock {
    bool held = false;
    std::uint32_t last = kNone;  // The completion of the operation that took effect last.
    // The invoked acquires and releases that have not taken effect, each as the position of its
    // :ok.
    std::array<std::multiset<std::uint32_t>, 2> pending;
  };

  history::Names processes, locks;
  std::deque<Entry> entries;
  std::map<std::uint32_t, std::uint32_t> invocations;  // The open one of each process.
  std::int64_t position = 0;

  static std::int64_t integer(const std::string& key, const std::string& text) {
    std::int64_t value = -1;
    const char* end = std::from_chars(text.data(), text.data() + text.size(), value).ptr;
    if (value < 0 || (*end != 0 && *end != 'N')) {
      throw FormatError("{} is {:.60}; expected an integer of 0 or more", key, text);
    }
    return value;
  }

  // Reads an operation after its opening brace.
  void read(EdnReader& edn, std::uint32_t line) {
    Entry entry{.index = position, .time = position * 1'000'000, .line = line};
    ++position;
    edn.begin_operation();
    std::string type, function, process, lock = "the lock";
    for (std::string key = edn.next(); key != "}"; key = edn.next()) {
      key = edn.form(key);
      std::string value = edn.value_of(key);
      if (key == ":value" && value == "[") {  // The [key value] of jepsen.independent.
        const std::string first = edn.next();
        if (first == "]") continue;
        lock = "lock " + edn.form(first);
      }
      value = edn.form(value);
      if (value == "nil" || value == "-1") continue;  // Jepsen's values for a missing field.
      if (key == ":type") type = value;
      if (key == ":f") function = value;
      if (key == ":process") process = value;
      if (key == ":index") entry.index = integer(key, value);
      if (key == ":time") entry.time = integer(key, value);
    }

    // Skip the nemesis, and an :info that completes no operation.
    if (process == ":nemesis") return;
    if (type.empty() || process.empty()) throw FormatError("an operation needs :type and :process");
    entry.type = enum_of<Type>(type, kTypes, ":type");
    entry.process = processes.intern("process " + process);
    if (entry.type == Type::info && !invocations.contains(entry.process)) return;
    entry.release = enum_of<int>(function, kFunctions, "mutex operation") % 2 == 1;
    if (entry.type == Type::invoke) entry.lock = locks.intern(lock);
    add(entry);
  }

  void add(Entry entry) {
    if (!entries.empty()) {
      if (entry.index <= entries.back().index) {
        throw FormatError(":index {} follows {}; sort by :index", entry.index,
                          entries.back().index);
      }
      entry.time = std::max(entry.time, entries.back().time);
    }
    const auto here = static_cast<std::uint32_t>(entries.size());
    const auto [open, was_idle] = invocations.emplace(entry.process, here);
    if (entry.type != Type::invoke) {
      if (was_idle || entries[open->second].release != entry.release) {
        throw FormatError("{} completes an operation that it did not invoke",
                          processes[entry.process]);
      }
      entry.partner = open->second;
      entry.lock = entries[entry.partner].lock;
      entries[entry.partner].partner = here;
      invocations.erase(open);
    } else if (!was_idle) {
      throw FormatError("{} has not completed its operation of line {}", processes[entry.process],
                        entries[open->second].line);
    }
    entries.push_back(entry);
  }

  // Lets each operation take effect as late as possible, at its :ok. If the lock is then in the
  // wrong state, a pending opposite operation must take effect first. Those differ only in their
  // deadlines, so the most urgent one is always the best choice and no search is needed.
  void linearize(ScenarioResult& result) const {
    std::vector<Lock> states(locks.size());
    for (std::uint32_t i = 0; i < entries.size(); ++i) {
      const Entry& entry = entries[i];
      Lock& lock = states[entry.lock];
      auto &same = lock.pending[entry.release], &opposite = lock.pending[!entry.release];
      if (entry.type == Type::invoke) {
        const Type outcome = entry.partner == kNone ? Type::info : entries[entry.partner].type;
        if (outcome != Type::fail) same.insert(outcome == Type::ok ? entry.partner : kNone);
      }
      if (entry.type == Type::ok && !entry.release) ++result.grants;
      if (same.erase(i) == 0) continue;
      if (lock.held != entry.release) {
        if (opposite.empty()) return add_violation(result, lock.last, i);
        opposite.erase(opposite.begin());
      }
      lock.held = !entry.release;
      lock.last = i;
    }
    add_verdict(result, Check::mutual_exclusion, false,
                result.grants < 2 ? "fewer than two acquires succeeded" : "");
  }

  // Adds the invocation and the completion of an operation to an excerpt.
  void add_steps(std::vector<ExcerptStep>& steps, std::uint32_t completion,
                 history::GrantId grant) const {
    for (const Entry& e : {entries[entries[completion].partner], entries[completion]}) {
      Kind kind = e.release ? Kind::release_returned : Kind::acquire_returned;
      if (e.type == Type::invoke) kind = e.release ? Kind::release_called : Kind::acquire_called;
      steps.push_back(
          {e.time, kind, grant, processes[e.process],
           fmt::format("index {} (line {}): {} {} {}{}", e.index, e.line, processes[e.process],
                       kTypes[static_cast<std::size_t>(e.type)], kFunctions[e.release],
                       e.type == Type::fail ? ", so it had no effect" : "")});
    }
  }

  // Reports the completion at `failing` as a violation. `previous` is the completion that last took
  // effect on the same lock, or kNone.
  void add_violation(ScenarioResult& result, std::uint32_t previous, std::uint32_t failing) const {
    const Entry& entry = entries[failing];
    std::string summary =
        fmt::format("At index {} {} {} {}, which ", entry.index, processes[entry.process],
                    entry.release ? "released" : "acquired", locks[entry.lock]);
    std::vector<ExcerptStep> steps;
    if (previous == kNone) {
      summary += "no process had acquired";
    } else {
      summary += fmt::format("{} had {} index {}", processes[entries[previous].process],
                             entry.release ? "already released at" : "held since",
                             entries[previous].index);
      add_steps(steps, previous, kEarlierGrant);

      // Also show a failed release by the earlier process, if there is one in between.
      const auto end = entries.begin() + failing;
      const auto failed_release =
          std::find_if(entries.begin() + previous, end, [&](const Entry& e) {
            return e.release && e.lock == entry.lock && e.process == entries[previous].process &&
                   e.partner != kNone && entries[e.partner].type == Type::fail;
          });
      if (failed_release != end) add_steps(steps, failed_release->partner, kEarlierGrant);
    }

    add_steps(steps, failing, kViolatingGrant);
    const auto check = entry.release ? Check::truthful_outcome : Check::mutual_exclusion;
    add_excerpt(result, check, locks[entry.lock], summary, steps);
    add_verdict(result, check, true, "");
  }
};

}  // namespace

void check_jepsen_history(LineReader& lines, ScenarioResult& result) {
  EdnReader edn(lines);
  JepsenHistory history;
  std::string token = edn.next();
  const std::string closer = token == "[" ? "]" : token == "(" ? ")" : "";
  if (!closer.empty()) token = edn.next();
  bool is_cut = false;
  try {
    for (; token == "{"; token = edn.next()) history.read(edn, lines.number);
  } catch (const FormatError&) {
    // A prefix of a history is a history, so drop an operation in which the file ends.
    if (!edn.is_cut_off() || history.entries.empty()) throw;
    is_cut = true;
    token.clear();
  }

  const bool closed = !is_cut && token == closer;
  if (closed) token = edn.next();
  if (!token.empty()) {
    throw FormatError("unexpected '{:.60}'; expected Jepsen operations in EDN or JSON", token);
  }
  if (history.entries.empty()) throw FormatError("the history has no client operations");
  result.world = history::World::jepsen;
  result.description =
      fmt::format("{}Jepsen history; client entries: {}, locks: {}", closed ? "" : "truncated ",
                  grouped(history.entries.size()), grouped(history.locks.size() - 1));
  history.linearize(result);
}

}  // namespace holdfast::report
