// Tests the warnings about valid but probably unintended scenarios.
#include "scenarios/src/model/files/catalogue_files.h"
#include "tests/scenarios/model/format_testing.h"

namespace holdfast::model {
namespace {

Texts warnings_of_text(const std::string& text) {
  Texts texts;
  for (const ParseError& warning : scenario_of(text).warnings) texts.push_back(warning.text());
  return texts;
}

TEST(Warnings, NoneForValidFile) { EXPECT_EQ(warnings_of_text(good_file()), Texts{}); }

TEST(Warnings, ClientBlocksOnOwnLock) {
  const std::string from = "{ \"write\": \"stock\" }, ";
  const std::string again = changed(from, "{ \"acquire\": \"k\", \"wait\": \"5s\" }, ");
  const Texts expected{
      "f.json:6:29: warning: A acquires \"k\" while it holds it and will block on its own lock; "
      "release it first or set \"reentrant\": true in \"lock\""};
  EXPECT_EQ(warnings_of_text(again), expected);
  const auto with = [&again](std::string_view key) {
    std::string text = again;
    return text.insert(text.find("\"watchdog\""), key);
  };
  EXPECT_EQ(warnings_of_text(with("\"reentrant\": true, ")), Texts{});
  // With max_hold, the first lease ends and the second acquire can succeed.
  EXPECT_EQ(warnings_of_text(with("\"max_hold\": \"2s\", ")), Texts{});
  EXPECT_EQ(warnings_of_text(changed(
                from, "{ \"release\": \"k\" }, { \"acquire\": \"k\", \"wait\": \"5s\" }, ")),
            Texts{});
}

TEST(Warnings, LoopReacquiresHeldLock) {
  const std::string text = changed(
      "{ \"write\": \"stock\" }, { \"release\": \"k\" } ],",
      "{ \"release\": \"k\" }, { \"repeat\": 2, \"steps\": [ { \"acquire\": \"k\" } ] } ],");
  const Texts warnings = warnings_of_text(text);
  ASSERT_EQ(warnings.size(), 1U);
  EXPECT_NE(warnings[0].find("A acquires \"k\" while it holds it"), std::string::npos)
      << warnings[0];
}

TEST(Warnings, ClientsUseDifferentLocks) {
  std::string text = good_file();
  for (std::string_view key : {"\"acquire\": \"k\", \"wait\"", "\"release\": \"k\" } ] }"}) {
    const auto at = text.find(key);
    text[text.find("\"k\"", at) + 1] = 'l';
  }
  EXPECT_EQ(warnings_of_text(text), Texts{});  // The scenario expects the violation.
  text.replace(text.find("\"violated\""), 10, "\"holds\"");
  EXPECT_EQ(warnings_of_text(text),
            Texts{"f.json:7:28: warning: A takes \"k\" and B takes \"l\": they share no lock, so "
                  "mutual exclusion between them is not checked; use the same key"});
  text.insert(text.find("{ \"release\": \"l\" }"), "{ \"write\": \"stock\" }, ");
  EXPECT_EQ(warnings_of_text(text),
            Texts{"f.json:7:28: warning: A takes \"k\" and B takes \"l\": they share no lock, but "
                  "both access \"stock\"; use the same key"});
}

TEST(Warnings, ClientWritesWithoutLock) {
  const std::string text =
      changed(R"("A": [ { "acquire": "k" }, { "write": "stock" }, { "release": "k" } ])",
              R"("A": [ { "write": "stock" } ])");
  const std::string quiet = ",\n\"expect\": { \"mutual-exclusion\": \"violated\" }";
  EXPECT_EQ(warnings_of_text(text), Texts{});
  std::string asking = text;
  asking.replace(asking.find(quiet), quiet.size(), "");
  EXPECT_EQ(
      warnings_of_text(asking),
      Texts{"f.json:6:9: warning: A writes \"stock\" without holding a lock; add an acquire step"});
}

TEST(Warnings, DurableNodeRestartsEmpty) {
  const auto restarted = [](const std::string& persistence, const std::string& after) {
    return R"({ "holdfast": 1, "name": "f", "description": "x",
      "servers": { "n1": {}, "n2": {}, "n3": { "persistence": ")" +
           persistence + R"(" } },
      "lock": { "algorithm": "redlock", "nodes": ["n1", "n2", "n3"], "ttl": "10s",
                "durable_nodes": true },
      "clients": { "A": [ { "acquire": "k" }, { "release": "k" } ] },
      "faults": [ { "crash": "n3", "at": "1s", "restart_after": ")" +
           after + R"(" } ], "until": "60s" })";
  };
  EXPECT_EQ(
      warnings_of_text(restarted("none", "1s")),
      Texts{
          "f.json:6:19: warning: n3 restarts without its keys, but \"durable_nodes\" lets it vote "
          "immediately, so it can grant a held lock again; set \"persistence\": \"aof_always\""});
  EXPECT_EQ(warnings_of_text(restarted("aof_always", "1s")), Texts{});
  EXPECT_EQ(warnings_of_text(restarted("none", "11s")), Texts{});
}

TEST(Warnings, NoneForCatalogue) {
  for (const std::string& file : catalogue_files(HOLDFAST_SOURCE_DIR "/scenarios/catalogue")) {
    const auto result = parse_file(file);
    ASSERT_TRUE(std::holds_alternative<Scenario>(result)) << file;
    for (const ParseError& warning : std::get<Scenario>(result).warnings) {
      ADD_FAILURE() << warning.text();
    }
  }
}

}  // namespace
}  // namespace holdfast::model
