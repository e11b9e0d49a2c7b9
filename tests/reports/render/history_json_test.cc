#include "reports/render/history_json.h"

#include <gtest/gtest.h>

#include <limits>
#include <sstream>

#include "reports/history/kind_names.h"
#include "tests/reports/golden_file.h"

namespace holdfast::report {
namespace {

using history::Event;
using history::History;
using history::Kind;

// Returns a history that uses every field.
History full() {
  History h;
  for (const char* name : {"A", "B \"quoted\"\n"}) h.actors.intern(name);
  for (const char* name : {"n1", "n1r", "guarded"}) h.nodes.intern(name);
  for (const char* name : {"jobs/42", "stock"}) h.resources.intern(name);
  h.tokens.intern("0123:1");
  h.fault_text.push_back("pause A for 15 s");
  h.notes.push_back("n1 died: signal 11");
  h.fingerprint = 0xfedc'ba98'7654'3210;
  h.kernel_events = 812;
  h.setup = {
      .scenario = "gc-pause",
      .world = history::World::live,
      .seed = 0xffff'ffff'ffff'ffff,
      .until = 120'000'000'000,
      .scale = 0.1,
      .locks = {},
      .nodes = {{1, 0, false}, {2, 1, false}, {3, 0, true}},
      .guarded = {2},
      .workloads = {{.resource = 2, .start = 7, .checks = {"lost-update", "sum", "runs-once"}}},
      .clients = {1, 2},
      .fault_unconditional = {true, false},
      .slack = 20'000'000,
      .low_latency = true,
      .evidence = {true, false, true}};
  h.setup.claims = {.claim = history::Claim::deadline_from_reply, .stored_at = "lock:$key"};
  h.setup.drivers.push_back({2, {.cleans_up = true, .tolerated_drift_ppm = 5}, "driver d"});
  h.setup.locks.push_back({.resource = 1,
                           .nodes = {1},
                           .quorum = 1,
                           .ttl = 10,
                           .request_timeout = 2,
                           .poll = 3,
                           .replicas = 1,
                           .restart_delay = 4,
                           .watchdog = true,
                           .guards = {2}});
  for (int i = 1; i <= static_cast<int>(history::kLastKind); ++i) {
    Event event;
    event.at = i * 1'000;
    event.seq = static_cast<std::uint32_t>(i * 2);
    event.kind = static_cast<Kind>(i);
    h.events.push_back(event);
  }
  h.events.push_back({.at = std::int64_t{1} << 61,
                      .seq = 0xffff'ffff,
                      .kind = Kind::access_executed,
                      .raw_flag = 255,
                      .actor = 2,
                      .node = 3,
                      .resource = 2,
                      .grant = 0xffff'ffff,
                      .token = 1,
                      .note = 1,
                      .raw_a = std::numeric_limits<std::int64_t>::min(),
                      .raw_b = std::numeric_limits<std::int64_t>::max()});
  return h;
}

std::string written(const History& h) {
  std::ostringstream out;
  write_history(out, h);
  return out.str();
}

TEST(HistoryFile, HasEveryField) { expect_golden("history.jsonl", written(full())); }

TEST(HistoryFile, HasHeaderAndOneLinePerEvent) {
  History h;
  h.actors.intern("A");
  h.events.push_back({.at = 5, .seq = 0, .kind = Kind::process_started, .actor = 1, .raw_b = 1});
  const std::string text = written(h);
  EXPECT_EQ(text.substr(0, 22), "{\"holdfast-history\":1,");
  EXPECT_EQ(text.substr(text.find('\n') + 1),
            "{\"at\":5,\"kind\":\"process_started\",\"actor\":\"A\",\"b\":1}\n");
}

TEST(HistoryFile, ToleratesInvalidUtf8) {
  History h;
  h.tokens.intern("\xff\xfe");
  h.events.push_back({.at = 1, .seq = 0, .kind = Kind::attempt_sent, .token = 1});
  EXPECT_NE(written(h).find("\"token\":\"\uFFFD\uFFFD\""), std::string::npos);
}

}  // namespace
}  // namespace holdfast::report
