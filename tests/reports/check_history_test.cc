#include "reports/read/check_history.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <random>
#include <sstream>

namespace holdfast::report {
namespace {

// Returns "no violation", "not checked", the violated checks, or "LINE: error".
std::string history_verdict(const std::string& text, std::optional<history::Nanos> skew = {}) {
  std::istringstream in(text);
  const auto checked = check_history(in, {.clock_skew = skew});
  if (const auto* error = std::get_if<HistoryError>(&checked))
    return std::to_string(error->line) + ": " + error->message;
  const auto& result = std::get<ScenarioResult>(checked);
  std::string violated;
  for (const ViolationRun& run : result.violations)
    violated +=
        (violated.empty() ? "" : " ") + std::string(check::name(run.explanation.finding.check));
  return violated.empty() ? result.verdict_text : violated;
}

// Expands "A+1#7 A-2": client A acquires at 1 s with token 7, and releases at 2 s.
std::string lock_log(const std::string& script, const std::string& lock = "L",
                     const std::string& time_key = "time") {
  std::istringstream words(script);
  std::ostringstream log;
  for (std::string word; words >> word;) {
    const std::size_t token = word.find('#');
    log << R"({"level":"info","lock":")" << lock << R"(","client":")" << word[0] << R"(","event":")"
        << (word[1] == '+' ? "acquired" : "released") << R"(",")" << time_key
        << "\":" << word.substr(2, token - 2) << R"(,"fencing_token":)"
        << (token == word.npos ? "null" : word.substr(token + 1)) << "}\n";
  }
  return log.str();
}

TEST(LockLog, ReportsOnlyWhatTheLinesProve) {
  const std::pair<const char*, const char*> cases[] = {
      {"A+1 A-2 B+3 B-4", "no violation"},
      {"A+1 B+2 A-2 B-4", "no violation"},
      {"B-4 B+2 A-3 A+1", "mutual-exclusion"},
      {"A+1 B+1 A-2 B-2", "mutual-exclusion"},
      {"A+1 A-2 A+3 A-4", "not checked"},
      {"A+1 B+2", "not checked"},
      {"A+1 B+2 B-3 A+4 A-5", "no violation"},  // A crashed and restarted.
      {"A+1 B+2 A-3", "mutual-exclusion"},      // B needs no release.
      {"B+1 B-2 A-3 A+4 A-5", "no violation"},
      {"A+1 A+2 A-3 B+4 B-5 A-6", "mutual-exclusion"},  // Reentrant.
      {"A+1 A+2 A-2 B+4 B-5 A-6", "mutual-exclusion"},
      {"A+1 A-5 B+5 B-5 A+5 A-9", "no violation"},  // A coarse clock.
      {"A-1 A+1 B+2 B-3 A-4 A+4", "no violation"},
      {"A+1#1 B+3#2 B-4#2 A-6#3", "no violation"},  // Two of A's lines are lost.
      {"A+1#1 B+2#2", "not checked"},
      // Lost and repeated lines neither cause a violation nor hide one.
      {"A+1 B+2 B-3 A+4 A-5 A-5", "not checked"},
      {"A+1 A+1 A-2 B+3 B-4 A+5 A-6 A-6", "not checked"},
      {"A+1 B+2 B-3 A+4 A-5 A-7 B+8", "not checked"},
      {"A+1 B+2 B-3 A+4 B+5 A-6 A-6", "mutual-exclusion"},
      {"A+1 B+2 A-3 A+3 A-4", "mutual-exclusion"},
      {"A+1#1 A+1#1 A-2#1 B+3#2 B-4#2 A+5#3 A-6#3 A-6#3", "no violation"},
      {"A+1#1 A+2#2 B+3#3 B-4#3 A-5#2 A-9#4", "mutual-exclusion"},
      {"A+1#1 A+2#2 A-3#1 B+4#3 B-5#3 A-6#2", "mutual-exclusion"},
      {"A+1#1 A+2#1 A-3#1 B+4#2 A-6#1", "mutual-exclusion"},
      {"A+1#1 A-2 B+3#0 B-4", "token-order"},
      {"A+1#1 A-2 B+3#1 B-4", "token-order"},
      {"A+1#1 A-2 B+3#2 B-4 A+5#1", "token-order"},
      {"A+1#1 A+2#1 A-3 A-4 B+5#2", "no violation"},
      {"A+1#2 B+1#1 B-1 A-2", "no violation"},
      {"A+1#2 B+2#1 A-3", "mutual-exclusion token-order"},
  };
  for (const auto& [script, verdict] : cases)
    EXPECT_EQ(history_verdict(lock_log(script)), verdict) << script;
}

ScenarioResult checked_log(const std::string& text) {
  std::istringstream in(text);
  return std::get<ScenarioResult>(check_history(in));
}

TEST(LockLog, ListsEveryOverlapByLockWithItsTimeOfDay) {
  const ScenarioResult result =
      checked_log(lock_log(R"(A+"2025-03-01T12:00:00Z" B+"2025-03-01T13:00:10.250+01:00" )"
                           R"(B-"2025-03-01T12:00:11Z" A-"2025-03-01T12:00:15Z")",
                           "M") +
                  lock_log("A+1 B+2 B+3 B-4 B-5 C+6 C-7 A-8 B+9 B-10"));
  EXPECT_EQ(result.verdict_text, "3 overlaps on 2 locks");
  EXPECT_EQ(result.listing,
            (std::vector<std::string>{
                "L: 2 overlaps",
                "  2.000 s  B (line 6) acquired it while A (line 5) held it; overlap 3 s",
                "  6.000 s  C (line 10) acquired it while A (line 5) held it; overlap 1 s",
                "M: 1 overlap",
                "  2025-03-01 12:00:10.250 UTC  B (line 2) acquired it while A (line 1) held it; "
                "overlap 750 ms"}));
}

TEST(LockLog, SkipsAndCountsOtherLines) {
  const ScenarioResult result =
      checked_log("INFO std::process app::invoke\n{\"msg\":\"health check\"}\n" + lock_log("A+1") +
                  "{\"level\":\"in\n" + "web-2 job{id=7}: " + lock_log("B+2") +
                  lock_log("C+-5 B-3 A-4") + R"({"client":"B","lo)");
  EXPECT_EQ(result.verdict_text, "1 overlap on 1 lock");
  EXPECT_TRUE(result.description.ends_with("2 unrelated and 3 unusable")) << result.description;
}

TEST(LockLog, SkippedLinesDoNotBlameACorrectLock) {
  const std::string cut = R"({"client":"A","lock":"L","eve)", unknown = "{\"level\":\"in\n";
  const std::string other = lock_log("B+3 B-4");
  for (const std::string& middle :
       {other + cut + "\n",  // A crashed, and its next acquisition is cut off.
        other + R"(nt":"A","event":"released"})" + "\n" + R"(vent":"acquired"})" + "\n",
        unknown + other + unknown, other + lock_log("A+\"noon\"")}) {
    const ScenarioResult result = checked_log(lock_log("A+1") + middle + lock_log("A-6"));
    EXPECT_EQ(result.verdict_text, "not checked") << middle;
    EXPECT_FALSE(result.met);
    EXPECT_EQ(history_verdict(lock_log("A+1#1") + middle + lock_log("A-6#1")), "mutual-exclusion");
  }
}

TEST(LockLog, ReadsTheLineThatFollowsAFragment) {
  EXPECT_EQ(history_verdict(lock_log("A+1 B+3 B-4") + R"({"client":"A","ev)" + lock_log("A+5 A-6")),
            "no violation");
}

TEST(LockLog, SurvivesHostileLines) {
  const std::string deep = std::string(200'000, '[') + std::string(200'000, ']');
  std::string repeated = "{";
  for (int i = 0; i < 20'000; ++i) repeated += R"("client")";
  EXPECT_EQ(history_verdict(lock_log("C+9", "L", R"(permits":)" + deep + R"(,"time)") + repeated +
                            "\n" + lock_log("A+1 B+2 B-3 A-4")),
            "mutual-exclusion");
}

TEST(LockLog, LocksAreIndependent) {
  EXPECT_EQ(history_verdict(lock_log("A+1#8 A-5 B+6#9") + lock_log("B+2#1 B-7 A+8#8", "M")),
            "no violation");
}

TEST(LockLog, PermitsAndModesDecideWhoMayShare) {
  // Adds a field to each line.
  const auto with = [](const std::string& field, const char* script) {
    return lock_log(script, "L", field + R"(,"time)");
  };
  const std::string two = R"(permits":2)", read = R"(mode":"read")", write = R"(mode":"write")";
  const std::pair<std::string, const char*> cases[] = {
      {with(two, "A+1 B+2 A-3 C+4 B-5 C-6"), "no violation"},
      {with(two, "A+1 B+2 C+3 A-4 B-5"), "mutual-exclusion"},
      {with(two, "A+1 B+2 A-3 B-4"), "not checked"},
      {with(read, "A+1 B+2 A-3 B-4"), "not checked"},
      {with(read, "A+1#1 B+2#1 A-3 B-4") + with(write, "C+5 C-6"), "no violation"},
      {with(read, "A+1 B+2 A-3 B-6") + with(write, "C+5 C-7"), "mutual-exclusion"},
      {with(write, "A+1 A-3") + with(read, "A+2 B+4 B-5 A-6"), "no violation"},  // A downgrade.
      // A lock whose lines disagree is skipped as a whole.
      {lock_log("A+1 A-2 B+3 B-4", "M") + with(write, "A+1 B+2 B-3 A-4") + lock_log("C+5"),
       "not checked"},
      {lock_log("A+1 B+2 B-3 A-4") + with(two, "A+5"), "5: no line is usable: earlier lines"}};
  for (const auto& [log, verdict] : cases)
    EXPECT_TRUE(history_verdict(log).starts_with(verdict)) << log;
}

TEST(LockLog, SkewExcusesOnlyWhatAClockOffsetExplains) {
  constexpr history::Nanos kSkew = 1'000'000'000;
  EXPECT_EQ(history_verdict(lock_log("A+1 B+4 A-5 B-9"), kSkew), "no violation");
  EXPECT_EQ(history_verdict(lock_log("A+1 B+4 A-5 B-9"), kSkew - 1), "mutual-exclusion");
  EXPECT_EQ(history_verdict(lock_log("A+1 B+1.5 B-2 A-9"), kSkew), "no violation");
  EXPECT_EQ(history_verdict(lock_log("A+1 B+4 B-4.1 A-9"), kSkew), "mutual-exclusion");
  EXPECT_EQ(history_verdict(lock_log("A+1#2 B+2#1 B-9"), kSkew), "no violation");
  EXPECT_EQ(history_verdict(lock_log("A+1#2 B+2#1 B-9"), kSkew - 1), "token-order");
}

TEST(LockLog, TimeFormatsAgreeToTheNanosecond) {
  for (const std::string& holder :
       {lock_log(R"(A+1 A-"2025-03-01T12:00:00.123Z")"),
        lock_log(R"(A+1 A-"2025-03-01T06:30:00.123000000-05:30")"),
        lock_log("A+1 A-1740830400.123"), lock_log("A+1 A-1740830400123", "L", "time_ms")}) {
    EXPECT_EQ(history_verdict(holder + lock_log("B+1740830400123000000", "L", "time_ns")),
              "no violation");
    EXPECT_EQ(history_verdict(holder + lock_log("B+1740830400122999999", "L", "time_ns")),
              "mutual-exclusion");
  }
}

TEST(LockLog, CorrectLockPassesWhenSkewedTruncatedAndShuffled) {
  std::mt19937 random(1);
  for (int round = 0; round < 300; ++round) {
    const auto skew = random() % 2;
    std::vector<std::string> lines;
    for (std::size_t token = 1, now = 0; token < 9; ++token) {
      const auto client = random() % 3, depth = 1 + random() % 2;
      const std::size_t lost_in_crash = random() % 5 == 0;
      for (std::size_t i = 0; i < 2 * depth - lost_in_crash; ++i) {
        now += random() % 3 / 2;
        lines.push_back(std::string{"ABC"[client], i < depth ? '+' : '-'} +
                        std::to_string(now + client % 2 * skew) +
                        (round % 2 == 0 ? " " : "#" + std::to_string(token) + " "));
      }
    }
    lines.erase(lines.begin(), lines.begin() + round % 3);
    std::shuffle(lines.begin(), lines.end(), random);
    std::string script;
    for (const std::string& line : lines) script += line;
    const auto verdict = history_verdict(lock_log(script), skew * 1'000'000'000);
    ASSERT_TRUE(verdict == "no violation" || verdict == "not checked") << verdict << ": " << script;
  }
}

TEST(LockLog, LostAndRepeatedLinesDoNotBlameACorrectLock) {
  std::mt19937 random(1);
  for (int round = 0; round < 20; ++round) {
    const bool fenced = round % 2 == 0;
    std::string script;
    for (int line = 0; line < 400; ++line) {
      const std::string word = std::string{"AB"[line / 2 % 2], "+-"[line % 2]} +
                               std::to_string(line) +
                               (fenced ? "#" + std::to_string(line / 2) + " " : " ");
      // Only tokens reveal the loss of a client's release together with its next acquisition.
      for (auto copies = fenced || line % 7 == 0 ? random() % 3 : 1; copies > 0; --copies)
        script += word;
    }
    const auto verdict = history_verdict(lock_log(script));
    ASSERT_TRUE(verdict == "no violation" || (!fenced && verdict == "not checked")) << script;
  }
}

std::string edn_entry(std::size_t process, const std::string& type, bool release,
                      const std::string& more = "") {
  return "{" + more + " :process " + std::to_string(process) + ", :type :" + type +
         (release ? ", :f :release}\n" : ", :f :acquire}\n");
}

std::string edn_acquire(std::size_t process, const std::string& more = "") {
  return edn_entry(process, "invoke", false, more) + edn_entry(process, "ok", false, more);
}

TEST(JepsenHistory, SkipsEveryKindOfEdnValue) {
  const std::string noise =
      R"(:error #error {:via [#{1 2N} (\] \" \space) ##Inf #'a/b #"\d}"] :type :fail}
      ; a comment with } and "
      #_ #_ :f [:read] [1 2] #inst "2020" :text "a \" ]
      b" :value [] :deep )" +
      std::string(20'000, '[') + std::string(20'000, ']');
  const std::string body = "#jepsen.history.Op" + edn_acquire(0, noise) +
                           "{:process :nemesis :type :info :f :start}" + edn_acquire(1);
  for (const std::string& text : {body, "[" + body + "]", "; \"\n(" + body + ")", "[" + body})
    EXPECT_EQ(history_verdict(text), "mutual-exclusion");
}

TEST(JepsenHistory, IndependentKeysAreSeparateLocks) {
  const std::string two = edn_acquire(0, ":value [1 nil]") + edn_acquire(1, ":value [2 nil]");
  EXPECT_EQ(history_verdict(two), "no violation");
  EXPECT_EQ(history_verdict(two + edn_acquire(2, ":value [1 nil]")), "mutual-exclusion");
}

TEST(JepsenHistory, ReadsJsonAsLinesOrAsAnArray) {
  using Json = nlohmann::json;
  Json operations = {
      {{"process", "nemesis"}, {"type", "info"}, {"f", "start"}, {"value", nullptr}}};
  for (const auto& [process, key] : {std::pair(0, "a"), std::pair(1, "b"), std::pair(2, "a")}) {
    for (const char* type : {"invoke", "ok"}) {
      operations.push_back({{"process", process},
                            {"type", type},
                            {"f", "acquire"},
                            {"index", operations.size()},
                            {"value", {key, nullptr}},
                            {"error", {{"type", "fail"}, {"text", "; #_ ]"}}}});
    }
    std::string lines;
    for (const Json& one : operations) lines += one.dump() + "\n";
    const char* const verdict = std::array{"not checked", "no violation",
                                           "mutual-exclusion"}[static_cast<std::size_t>(process)];
    for (const std::string& text :
         {lines, operations.dump(), operations.dump(2), lines + R"({"ty)"})
      EXPECT_EQ(history_verdict(text), verdict) << text;
  }
}

struct MutexOperation {
  bool release = false;
  int invoked = 0, returned = INT32_MAX;  // Only :ok sets `returned`.
  bool done = false;                      // Failed, or already linearized.
};

// Tries every order of every subset that contains all :ok operations.
bool is_linearizable(std::vector<MutexOperation>& operations, bool held) {
  int deadline = INT32_MAX;
  for (const MutexOperation& op : operations) {
    if (!op.done) deadline = std::min(deadline, op.returned);
  }
  bool found = deadline == INT32_MAX;
  for (MutexOperation& op : operations) {
    if (found || op.done || op.invoked > deadline || op.release != held) continue;
    op.done = true;
    found = is_linearizable(operations, !held);
    op.done = false;
  }
  return found;
}

TEST(JepsenHistory, AgreesWithExhaustiveLinearizabilitySearch) {
  std::mt19937 random(1);
  constexpr int kRounds = 3'000;
  int linearizable = 0;
  for (int round = 0; round < kRounds; ++round) {
    std::vector<MutexOperation> operations;
    std::optional<std::size_t> open[5];
    std::string text;
    for (int at = 0; at < 8 + round % 16; ++at) {
      const std::size_t process = random() % 5;
      if (!open[process]) {
        open[process] = operations.size();
        operations.push_back({random() % 2 == 0, at});
        text += edn_entry(process, "invoke", operations.back().release);
        continue;
      }
      MutexOperation& op = operations[*std::exchange(open[process], std::nullopt)];
      const auto outcome = random() % 8;
      op.done = outcome == 0;
      if (outcome > 1) op.returned = at;
      text += edn_entry(process, op.done ? "fail" : outcome == 1 ? "info" : "ok", op.release);
    }
    const bool expected = is_linearizable(operations, false);
    std::istringstream in(text);
    ASSERT_EQ(std::get<ScenarioResult>(check_history(in)).violations.empty(), expected) << text;
    linearizable += expected;
  }
  EXPECT_GT(linearizable, kRounds / 4);
  EXPECT_LT(linearizable, kRounds * 3 / 4);
}

TEST(CheckHistory, MalformedInputNamesItsLine) {
  const std::string invoke = edn_entry(0, "invoke", false);
  const std::pair<std::string, const char*> cases[] = {
      {"", "1: the file is empty"},
      {"{:process :nemesis :type :info}", "1: the history has no client operations"},
      {R"({"holdfast-history":1})", "1: the history has no events"},
      {"\nINFO started", "1: no line is usable: expected JSON lines"},
      {"\n{\"client\":", "2: no line is usable: the JSON object is incomplete"},
      {lock_log("A+1", "L", "ts"), "1: no line is usable: expected the field \"time\""},
      {lock_log("A+1", ""), "1: no line is usable: \"lock\" is empty"},
      {lock_log("A-1740830400123456"), "1: no line is usable: \"time\" is 1740830400123456"},
      {lock_log(R"(A+"2025-03-01T12:00:00")"), "1: no line is usable: \"time\" is"},
      {lock_log(R"(A+"2025-02-30T12:00:00Z")"), "1: no line is usable: \"time\" is"},
      {lock_log("A+1#1.5"), "1: no line is usable: \"fencing_token\" is not an integer"},
      {R"({"client":1,"lock":2,"time":3,"event":"locked"})", "1: no line is usable: expected"},
      {invoke + invoke, "2: process 0 has not completed"},
      {invoke + edn_entry(0, "ok", true), "2: process 0 completes"},
      {invoke + edn_entry(1, "ok", false), "2: process 1 completes"},
      {edn_acquire(0, ":index 4"), "2: :index 4 follows 4"},
      {"{:process 0 :type :invoke", "1: the file ends inside"},
      {edn_acquire(0) + "{:process 1 :a \"b}\n" + edn_acquire(2), "5: the string from line 3"},
      {invoke + "{:a [1)}", "2: unexpected ')'"},
      {"{:process 0 :type :invoke\n:a \"b}", "2: the string from line 2"},
      {"{:process 0 :type :invoke :f :read}", "1: unknown mutex operation \":read\""},
  };
  for (const auto& [text, error] : cases)
    EXPECT_TRUE(history_verdict(text).starts_with(error)) << history_verdict(text);
  EXPECT_TRUE(history_verdict(invoke, 5).starts_with("1: --clock-skew applies only"));
}

}  // namespace
}  // namespace holdfast::report
