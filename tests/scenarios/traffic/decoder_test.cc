// program/applications runs the decoders on real servers. These tests add split and hostile bytes.
#include "scenarios/src/traffic/decoder.h"

#include <gtest/gtest.h>

#include <random>

#include "scenarios/src/traffic/calls.h"

namespace holdfast::traffic {
namespace {

using namespace std::string_literals;
using Lines = std::vector<std::string>;

const std::string kStartup = "\0\0\0\x09\0\3\0\0\0"s, kGreeting = "\3\0\0\0\n10"s;

std::string message(char type, const std::string& body) {
  return type + "\0\0\0"s + static_cast<char>(body.size() + 4) + body;
}
std::string packet(char number, const std::string& body) {
  return static_cast<char>(body.size()) + "\0\0"s + number + body;
}

// Feeds one byte at a time, and returns the statements and then the answers.
Lines converse(Decoder& decoder, const std::string& request, const std::string& reply) {
  Lines lines;
  for (const char byte : request) {
    for (const std::string& statement : decoder.sent({&byte, 1})) lines.push_back(statement);
  }
  for (const char byte : reply) {
    for (const Answer& one : decoder.received({&byte, 1})) {
      lines.push_back(one.result + (one.has_failed ? " failed" : "") +
                      (one.in_transaction ? " open" : ""));
    }
  }
  return lines;
}

TEST(Decoder, FillsInPreparedStatementsOfPostgresql) {
  const auto decoder = decoder_for(kStartup);
  EXPECT_EQ(converse(*decoder, kStartup + message('p', "secret"), message('Z', "I")), Lines());
  EXPECT_EQ(
      converse(*decoder,
               message('P', "s\0select $2, '$1', $1\0\0\0"s) +
                   message('B', "\0s\0\0\0\0\2\0\0\0\4\0\0\1\0\0\0\0\2o'"s) + message('S', ""),
               message('D', "\0\2\0\0\0\1x\xff\xff\xff\xff"s) + message('C', "SELECT") +
                   message('Z', "T")),
      (Lines{"select 'o''', '$1', 256", "x|NULL open"}));
  EXPECT_EQ(
      converse(*decoder, message('Q', "commit"), message('C', "ROLLBACK") + message('Z', "I")),
      (Lines{"commit", " failed"}));
}

TEST(Decoder, FillsInPreparedStatementsOfMysql) {
  const auto decoder = decoder_for(kGreeting);
  EXPECT_EQ(converse(*decoder, packet(1, "\0\0\0\0secret"s), kGreeting), Lines());
  EXPECT_EQ(converse(*decoder, packet(0, "\x16select ?, '?', ?"), packet(1, "\0\7\0\0\0"s)),
            Lines());

  const std::string end = "\xfe\0\0\1\0"s;
  EXPECT_EQ(converse(*decoder, packet(0, "\x17\7\0\0\0\0\1\0\0\0\2\1\2\0\6\0\xfe\xff"s),
                     packet(1, "\1") + packet(2, "\3def\3\0\0\0\0\0"s) + packet(3, end) +
                         packet(4, "\0\0\x2a\0\0\0"s) + packet(5, end)),
            (Lines{"select -2, '?', NULL", "42 open"}));
  EXPECT_EQ(converse(*decoder, packet(0, "\3commit"), packet(1, "\0\0\0\2\0"s)),
            (Lines{"commit", ""}));
}

TEST(Decoder, NeverHasMoreAnswersThanStatementsInRandomMessages) {
  std::mt19937 random(1);
  const auto draw = [&](const std::string& from) { return from[random() % from.size()]; };
  for (const bool is_mysql : {false, true}) {
    const auto decoder = decoder_for(is_mysql ? kGreeting : kStartup);
    std::size_t statements = 0, answers = 0;
    for (int i = 0; i < 500; ++i) {
      std::string body(random() % 16, ' ');
      for (char& byte : body) byte = draw("\0\0\1\3\x16\x17\xfe\xff$?'0"s);
      const std::string bytes =
          is_mysql ? packet(draw("\0\1"s), body) : message(draw("PBQSDCZ"), body);
      statements += decoder->sent(bytes).size();
      answers += decoder->received(bytes).size();
      ASSERT_LE(answers, statements);
    }
    EXPECT_GT(answers, 0U);
  }
}

TEST(SqlCall, FindsTablesAndWhatProtectsAWrite) {
  EXPECT_EQ(sql_call(R"(SELECT "a"."n" FROM public."a" JOIN b ON x = 'from c')").reads,
            (Lines{"a", "b"}));
  const Call plain = sql_call("/* app */ UPDATE `a`\n SET n = 4 WHERE a.id = 7;");
  EXPECT_EQ((Lines{plain.writes, plain.rows}), (Lines{"a", "id = 7"}));
  EXPECT_FALSE(plain.is_relative || plain.is_guarded);
  EXPECT_TRUE(sql_call("update a set n = n - 1").is_relative);
  EXPECT_TRUE(sql_call("update a set n = 4, v = 2 where v = 1").is_guarded);
  EXPECT_TRUE(sql_call("select n from a for update nowait").is_guarded);
  EXPECT_EQ(sql_call("select n from a for update nowait").writes, "");
  EXPECT_EQ(sql_call("alter user u password 'secret'").text, "alter user u password '***'");
}

}  // namespace
}  // namespace holdfast::traffic
