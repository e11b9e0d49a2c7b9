// Tests the grammar of "requires" and its evaluation on hand-built histories.
#include "scenarios/src/model/requires.h"

#include "tests/scenarios/model/format_testing.h"

namespace holdfast::model {
namespace {

using history::Event;
using history::Kind;
using namespace std::chrono_literals;

std::string fact_error(const std::string& fact) {
  const Scenario scenario = scenario_of(good_file());
  return validate_fact(fact, scenario).value_or("");
}

TEST(RequireGrammar, AcceptsDocumentedForms) {
  for (const char* fact : {"B acquired while A is paused",
                           "A renewed at least 6 times",
                           "A renewed at least 1 time",
                           "A was refused after B wrote",
                           "A released already_expired or not_owner",
                           "B acquired after 10s",
                           "B never acquired before 10s",
                           "A failed no_replica_ack before n1r promoted",
                           "n1 executed",
                           "n1 restarted",

                           "A lost",
                           "B read while A is inside",
                           "n1 deleted at least 2 times",
                           "A failed",
                           "A failed at least 2 times",
                           "A left",
                           "A acquired while n1 is crashed",
                           "A wrote while B is holding",
                           "n1 paused",
                           "A released while n1 is paused"}) {
    EXPECT_EQ(fact_error(fact), "") << fact;
  }
}

TEST(RequireGrammar, RejectsEmptyFact) {
  EXPECT_EQ(fact_error(" "), "a \"requires\" entry must not be empty");
  EXPECT_EQ(errors_of(changed("\"B acquired while A is paused\"", "\" \"")),
            Texts{"9:15: a \"requires\" entry must not be empty"});
}

TEST(RequireGrammar, ExplainsSyntaxErrors) {
  EXPECT_EQ(fact_error("B aquired"),
            "unknown event \"aquired\" for \"B\"; did you mean \"acquired\"?");
  EXPECT_EQ(fact_error("D acquired"),
            "no client or server is named \"D\"; expected one of: A, B, n1, n1r, n2, guarded");
  EXPECT_EQ(fact_error("client A acquired"),
            "no client or server is named \"client\"; expected one of: A, B, n1, n1r, n2, guarded");
  EXPECT_EQ(fact_error("n3 restarting soon"),
            "no client or server is named \"n3\"; did you mean \"n1\"?");
  EXPECT_EQ(fact_error("A failed to_late"),
            "unknown outcome \"to_late\"; did you mean \"too_late\"?");
  EXPECT_EQ(fact_error("B acquired while A is pausd"),
            "unknown state \"pausd\"; did you mean \"paused\"?");
  EXPECT_EQ(fact_error("B acquired when A is paused"),
            "unexpected word \"when\"; expected \"at least N times\", \"while\", \"before\", "
            "\"after\" or the end");
  EXPECT_EQ(fact_error("B acquired while A paused"), "expected \"while NAME is STATE\"");
  EXPECT_EQ(fact_error("B acquired at most 2 times"),
            "expected \"at least N times\", where N is a positive integer");
  EXPECT_EQ(fact_error("B acquired at least 0 times"),
            "expected \"at least N times\", where N is a positive integer");
  EXPECT_EQ(fact_error("B never acquired at least 2 times"),
            "\"never\" cannot be combined with \"at least\"");
  EXPECT_EQ(fact_error("B acquired after"),
            "\"before\" and \"after\" need a duration (10s) or an event (B wrote)");
  EXPECT_EQ(fact_error("B acquired after 10 s"),
            "unknown event \"s\" for \"10\"; expected one of: acquired, failed, renewed, lost, "
            "released, left, wrote, was refused, read, executed, deleted, expired, paused, "
            "crashed, restarted, promoted");
  EXPECT_EQ(fact_error("B acquired after A"),
            "\"A\" is not a duration (10s) or an event (B wrote)");
}

TEST(RequireGrammar, DistinguishesClientAndServerEvents) {
  EXPECT_EQ(fact_error("n1 acquired"),
            "this event applies only to a client, but \"n1\" is a server");
  EXPECT_EQ(fact_error("A promoted"), "this event applies only to a server, but \"A\" is a client");
  EXPECT_EQ(fact_error("A acquired while n1 is inside"),
            "this state applies only to a client, but \"n1\" is a server");
  EXPECT_EQ(fact_error("A acquired before A executed"),
            "this event applies only to a server, but \"A\" is a client");
}

// Builds a history whose events are one second apart.
class HistoryBuilder {
 public:
  HistoryBuilder() {
    history_.actors.intern("A");
    history_.actors.intern("B");
    history_.nodes.intern("n1");
  }
  HistoryBuilder& client(Kind kind, const char* who, std::int64_t a = 0, std::uint8_t flag = 0) {
    Event event;
    event.kind = kind;
    event.actor = static_cast<history::ActorId>(history_.actors.find(who));
    event.raw_a = a;
    event.raw_flag = flag;
    return add(event);
  }
  HistoryBuilder& of(history::GrantId grant) {  // Sets the grant of the last event.
    history_.events.back().grant = grant;
    return *this;
  }
  HistoryBuilder& server(Kind kind, std::int64_t b = 0) {
    Event event;
    event.kind = kind;
    event.node = 1;
    event.raw_b = b;
    return add(event);
  }
  HistoryBuilder& acquired(const char* who) { return client(Kind::acquire_returned, who, 0); }
  HistoryBuilder& scale(double scale) {
    history_.setup.scale = scale;
    return *this;
  }
  bool satisfies(const std::string& fact) const {
    return occurred(std::get<Fact>(parse_fact(fact)), history_);
  }

 private:
  HistoryBuilder& add(Event event) {
    event.at = static_cast<history::Nanos>(history_.events.size() + 1) * 1'000'000'000;
    history_.events.push_back(event);
    return *this;
  }
  history::History history_;
};

constexpr std::uint8_t kWrote = 3;
constexpr std::uint8_t kRead = 2;
constexpr std::uint8_t kWriteRefused = 1;

TEST(Occurred, CountsOnlySubjectsEvents) {
  HistoryBuilder events;
  events.acquired("A").client(Kind::renewed, "A").client(Kind::renewed, "A");
  EXPECT_TRUE(events.satisfies("A acquired"));
  EXPECT_FALSE(events.satisfies("B acquired"));
  EXPECT_TRUE(events.satisfies("A renewed at least 2 times"));
  EXPECT_FALSE(events.satisfies("A renewed at least 3 times"));
  EXPECT_TRUE(events.satisfies("B never acquired"));
  EXPECT_FALSE(events.satisfies("A never acquired"));
}

TEST(Occurred, FiltersByOutcome) {
  HistoryBuilder events;
  events.client(Kind::acquire_returned, "A", static_cast<std::int64_t>(AcquireOutcome::too_late))
      .client(Kind::release_returned, "B", static_cast<std::int64_t>(ReleaseOutcome::not_owner));
  EXPECT_TRUE(events.satisfies("A failed"));
  EXPECT_TRUE(events.satisfies("A failed too_late"));
  EXPECT_FALSE(events.satisfies("A failed taken"));
  EXPECT_FALSE(events.satisfies("A acquired"));
  EXPECT_TRUE(events.satisfies("B released already_expired or not_owner"));
  EXPECT_FALSE(events.satisfies("B released released"));
}

TEST(Occurred, FiltersByOtherClientsState) {
  HistoryBuilder events;
  events.acquired("A")
      .client(Kind::process_paused, "A")
      .acquired("B")
      .client(Kind::process_resumed, "A")
      .client(Kind::access_executed, "B", 0, kWrote);
  EXPECT_TRUE(events.satisfies("B acquired while A is paused"));
  EXPECT_FALSE(events.satisfies("B wrote while A is paused"));
  EXPECT_TRUE(events.satisfies("B wrote"));
  EXPECT_FALSE(events.satisfies("A acquired while B is paused"));
}

TEST(Occurred, DistinguishesCriticalSectionFromValidityWindow) {
  HistoryBuilder events;
  events.acquired("A")
      .client(Kind::valid_until_reached, "A")
      .acquired("B")
      .client(Kind::section_left, "A")
      .client(Kind::access_executed, "B", 0, kRead);
  EXPECT_TRUE(events.satisfies("B acquired while A is inside"));
  EXPECT_FALSE(events.satisfies("B acquired while A is holding"));
  EXPECT_FALSE(events.satisfies("B read while A is inside"));
  EXPECT_TRUE(events.satisfies("B acquired after A acquired"));
}

TEST(Occurred, TracksSeveralLocksPerClient) {
  HistoryBuilder events;
  events.acquired("A").of(1).acquired("A").of(2);
  events.client(Kind::section_left, "A").of(2).client(Kind::release_called, "A").of(2);
  events.acquired("B");
  EXPECT_TRUE(events.satisfies("B acquired while A is inside"));
  EXPECT_TRUE(events.satisfies("B acquired while A is holding"));
}

TEST(Occurred, HoldingEndsOnReleaseLossOrCrash) {
  const std::vector<std::pair<Kind, std::int64_t>> ends{{Kind::release_called, 0},
                                                        {Kind::loss_notified, 0},
                                                        {Kind::held_returned, 0},
                                                        {Kind::process_crashed, 0}};
  for (const auto& [kind, a] : ends) {
    HistoryBuilder events;
    events.acquired("A").client(kind, "A", a).acquired("B");
    EXPECT_FALSE(events.satisfies("B acquired while A is holding")) << static_cast<int>(kind);
  }
  HistoryBuilder still;
  still.acquired("A").client(Kind::held_returned, "A", 1).acquired("B");
  EXPECT_TRUE(still.satisfies("B acquired while A is holding"));
}

TEST(Occurred, ComparesWithFirstReferenceEvent) {
  HistoryBuilder events;
  events.client(Kind::access_executed, "A", 0, kWrote)
      .client(Kind::access_executed, "B", 0, kWrote)
      .client(Kind::access_executed, "A", 0, kWriteRefused);
  EXPECT_TRUE(events.satisfies("A wrote before B wrote"));
  EXPECT_FALSE(events.satisfies("A wrote after B wrote"));
  EXPECT_TRUE(events.satisfies("A was refused after B wrote"));
  EXPECT_FALSE(events.satisfies("A was refused before B wrote"));
}

TEST(Occurred, IsFalseWithoutReferenceEvent) {
  HistoryBuilder events;
  events.acquired("A");
  EXPECT_FALSE(events.satisfies("A acquired before B acquired"));
  EXPECT_FALSE(events.satisfies("A acquired after B acquired"));
  EXPECT_FALSE(events.satisfies("A never acquired after B acquired"));
}

TEST(Occurred, ScalesItsTimes) {
  HistoryBuilder events;  // The events are at 1 s and 2 s.
  events.acquired("A").acquired("B");
  EXPECT_TRUE(events.satisfies("B acquired after 2s"));
  EXPECT_FALSE(events.satisfies("B acquired after 2.1s"));
  EXPECT_TRUE(events.satisfies("A acquired before 2s"));
  EXPECT_FALSE(events.satisfies("A acquired before 1s"));
  events.scale(0.2);
  EXPECT_TRUE(events.satisfies("B acquired after 10s"));
  EXPECT_FALSE(events.satisfies("B acquired after 10.5s"));
  EXPECT_TRUE(events.satisfies("B never acquired before 10s"));
}

TEST(Occurred, TracksServerEventsAndStates) {
  HistoryBuilder events;
  events.server(Kind::node_started, 1)
      .server(Kind::node_crashed)
      .acquired("A")
      .server(Kind::node_started, 2)
      .acquired("B")
      .server(Kind::node_paused)
      .server(Kind::command_executed)
      .server(Kind::key_deleted);
  EXPECT_TRUE(events.satisfies("n1 crashed"));
  EXPECT_TRUE(events.satisfies("n1 restarted"));
  EXPECT_TRUE(events.satisfies("A acquired while n1 is crashed"));
  EXPECT_FALSE(events.satisfies("B acquired while n1 is crashed"));
  EXPECT_TRUE(events.satisfies("B acquired after n1 restarted"));
  EXPECT_TRUE(events.satisfies("n1 executed while n1 is paused"));
  EXPECT_TRUE(events.satisfies("n1 deleted"));
  EXPECT_FALSE(events.satisfies("n1 promoted"));
  EXPECT_FALSE(events.satisfies("n1 expired"));
}

TEST(Occurred, FirstStartIsNotRestartAndReleaseIsNotLoss) {
  HistoryBuilder events;
  events.client(Kind::process_started, "A")
      .client(Kind::loss_notified, "A", static_cast<std::int64_t>(LossReason::released));
  EXPECT_FALSE(events.satisfies("A restarted"));
  EXPECT_FALSE(events.satisfies("A lost"));
  events.client(Kind::loss_notified, "A", static_cast<std::int64_t>(LossReason::stolen));
  EXPECT_TRUE(events.satisfies("A lost"));
}

}  // namespace
}  // namespace holdfast::model
