// The contents of a violation's timeline picture: horizontal lanes with bars, wedges and marks.
// Positions are times. axis.h and svg.h convert them to coordinates.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "reports/check/checker.h"
#include "reports/explain/record.h"
#include "reports/report.h"

namespace holdfast::report {

enum class BarKind : std::uint8_t {
  waiting,  // An acquire call is in progress.
  section,  // The client is in its critical section.
  window,   // The client's validity window.
  backed,   // A quorum of servers holds the client's token.
  paused,
  down,   // The client or server has crashed.
  link,   // The server is partitioned from a client or from its master.
  fault,  // A fault is active.
};

struct Bar {
  BarKind kind = BarKind::waiting;
  history::Nanos from = 0, to = 0;
  int colour = 0;  // See colour_of().
  std::string label = {};
  std::string tooltip = {};
  EventIndex event = kNoEvent;
};

// A key on a server. The wedge's height shows the remaining TTL.
struct Wedge {
  history::Nanos from = 0, to = 0;
  int colour = 0;
  std::vector<StoredKey::Deadline> deadlines = {};
  std::string label = {};
  std::string tooltip = {};
  EventIndex event = kNoEvent;
};

enum class MarkKind : std::uint8_t {
  write_accepted,
  write_refused,
  read_accepted,
  read_refused,
  clock,     // A clock jumped or changed speed.
  promoted,  // A server was promoted or demoted.
  lost,      // A server lost a key or an acknowledged write.
  deleted,   // A client deleted another client's key.
  removed,   // The owner deleted its key.
  expired,
  notified,  // A client was notified that it lost the lock.
  fault,     // A fault was injected.
  cause,     // A numbered step of the explanation.
};

struct Mark {
  MarkKind kind = MarkKind::cause;
  history::Nanos at = 0;
  int colour = 0;
  std::string label = {};
  std::string tooltip = {};
  EventIndex event = kNoEvent;
  history::Nanos sent = -1;  // For an access, when the client sent it.
  int sender = -1;           // For an access, the client's lane.
};

enum class LaneKind : std::uint8_t { faults, client, resource, server };

struct Lane {
  LaneKind kind = LaneKind::client;
  std::string title = {};
  std::string subtitle = {};
  int colour = 0;
  std::vector<Bar> bars = {};
  std::vector<Wedge> wedges = {};
  std::vector<Mark> marks = {};
};

// The time range and lanes of a violation.
struct Highlight {
  history::Nanos from = 0, to = 0;
  std::vector<int> lanes = {};
  std::string label = {};
};

struct Picture {
  check::Interval shown;  // The part of the run that is relevant to the violation.
  history::Nanos run_end = 0;
  std::vector<Mark> causes;
  std::vector<Lane> lanes;  // In order: faults, clients, guarded resources, servers.
  std::vector<Highlight> highlights;
  std::vector<history::Nanos> interest;  // Sorted times that an axis break must not hide.
};

// Builds the picture for the violation that `explanation` describes.
Picture make_picture(const Record& record, const check::CheckResult& check_result,
                     const Explanation& explanation);

// These build the lanes for make_picture(). They may skip what is outside `shown`.
std::vector<Lane> client_lanes(const Record& record, check::Interval shown);
std::vector<Lane> resource_lanes(const Record& record, check::Interval shown,
                                 const std::vector<Lane>& clients);
std::vector<Lane> server_lanes(const Record& record, check::Interval shown);
Lane fault_lane(const Record& record);
// Returns a client's colour index, which is its position (from 1) in the scenario file. Returns 0
// for other actors.
int colour_of(const history::History& history, history::ActorId actor);

}  // namespace holdfast::report
