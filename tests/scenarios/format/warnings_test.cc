// What may be run, but is hardly what was meant.
#include "scenarios/format/file_text.h"
#include "tests/scenarios/format/format_testing.h"

namespace holdfast::scenario {
namespace {

Texts warnings_of_text(const std::string& text) {
  Texts texts;
  for (const ParseError& warning : scenario_of(text).warnings) texts.push_back(warning.text());
  return texts;
}

TEST(Warnings, AreNotOfAGoodFile) { EXPECT_EQ(warnings_of_text(good_file()), Texts{}); }

TEST(Warnings, AreOfAClientThatWaitsForItself) {
  const std::string from = "{ \"write\": \"stock\" }, ";
  const std::string again = changed(from, "{ \"acquire\": \"k\", \"wait\": \"5s\" }, ");
  const Texts expected{
      "f.json:6:29: warning: A acquires \"k\" while it holds it: it waits for itself; "
      "\"reentrant\": true in \"lock\" lets it in"};
  EXPECT_EQ(warnings_of_text(again), expected);
  const auto with = [&again](std::string_view key) {
    std::string text = again;
    return text.insert(text.find("\"watchdog\""), key);
  };
  EXPECT_EQ(warnings_of_text(with("\"reentrant\": true, ")), Texts{});
  // The lease ends, and it gets in.
  EXPECT_EQ(warnings_of_text(with("\"max_hold\": \"2s\", ")), Texts{});
  EXPECT_EQ(warnings_of_text(changed(
                from, "{ \"release\": \"k\" }, { \"acquire\": \"k\", \"wait\": \"5s\" }, ")),
            Texts{});
}

TEST(Warnings, AreOfALockThatTheSecondRoundFindsTaken) {
  const std::string text = changed(
      "{ \"write\": \"stock\" }, { \"release\": \"k\" } ],",
      "{ \"release\": \"k\" }, { \"repeat\": 2, \"steps\": [ { \"acquire\": \"k\" } ] } ],");
  const Texts warnings = warnings_of_text(text);
  ASSERT_EQ(warnings.size(), 1U);
  EXPECT_NE(warnings[0].find("A acquires \"k\" while it holds it"), std::string::npos)
      << warnings[0];
}

TEST(Warnings, AreOfTwoLocksAroundOneResource) {
  std::string text = good_file();
  for (std::string_view key : {"\"acquire\": \"k\", \"wait\"", "\"release\": \"k\" } ] }"}) {
    const auto at = text.find(key);
    text[text.find("\"k\"", at) + 1] = 'l';
  }
  EXPECT_EQ(warnings_of_text(text), Texts{});  // it is to show just that
  text.replace(text.find("\"violated\""), 10, "\"holds\"");
  EXPECT_EQ(
      warnings_of_text(text),
      Texts{"f.json:7:28: warning: A takes \"k\" and B takes \"l\": no lock keeps them apart, "
            "and nothing is judged between them"});
  text.insert(text.find("{ \"release\": \"l\" }"), "{ \"write\": \"stock\" }, ");
  EXPECT_EQ(
      warnings_of_text(text),
      Texts{"f.json:7:28: warning: A takes \"k\" and B takes \"l\": no lock keeps them apart, "
            "and both access \"stock\""});
}

TEST(Warnings, AreOfAClientThatWritesAndTakesNoLock) {
  const std::string text =
      changed(R"("A": [ { "acquire": "k" }, { "write": "stock" }, { "release": "k" } ])",
              R"("A": [ { "write": "stock" } ])");
  const std::string quiet = ",\n\"expect\": { \"mutual-exclusion\": \"violated\" }";
  EXPECT_EQ(warnings_of_text(text), Texts{});
  std::string asking = text;
  asking.replace(asking.find(quiet), quiet.size(), "");
  EXPECT_EQ(
      warnings_of_text(asking),
      Texts{"f.json:6:9: warning: A writes \"stock\" and takes no lock: nothing keeps it out of "
            "others' work"});
}

TEST(Warnings, AreOfANodeThatIsCalledDurableAndForgets) {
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
      Texts{"f.json:6:19: warning: n3 comes back without its keys, and \"durable_nodes\" lets "
            "it vote at once: it gives away leases that it has forgotten; \"persistence\": "
            "\"aof_always\" keeps them"});
  EXPECT_EQ(warnings_of_text(restarted("aof_always", "1s")), Texts{});
  EXPECT_EQ(warnings_of_text(restarted("none", "11s")), Texts{});
}

TEST(Warnings, AreNotOfTheCatalogue) {
  for (const std::string& file : json_files(HOLDFAST_SOURCE_DIR "/scenarios/catalogue")) {
    const auto result = parse_file(file);
    ASSERT_TRUE(std::holds_alternative<Scenario>(result)) << file;
    for (const ParseError& warning : std::get<Scenario>(result).warnings) {
      ADD_FAILURE() << warning.text();
    }
  }
}

}  // namespace
}  // namespace holdfast::scenario
