// The contents of a run's timeline: lanes with shapes, and arrows between lanes. Positions are
// times. Each `kind` is a class in assets/timeline.css, which determines the appearance.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "reports/check/record/record.h"
#include "reports/explain/text.h"
#include "reports/report.h"

namespace holdfast::report {

struct Shape {
  std::string_view kind;
  check::Interval time;  // An instant has no length.
  std::string label = {};
  std::string tooltip = {};
  EventIndex event = kNoEvent;
  history::ActorId client = 0;  // The client whose colour the shape has, if not the lane's.
  bool floats = false;          // The label may extend beyond the shape.
  history::Nanos expiry = -1;   // For a key with a TTL: when it expires, and its longest TTL.
  history::Nanos ttl = 0;
  int colour = 0;                 // The position (from 1) of `client` among the client lanes, or 0.
  std::string_view variant = {};  // A second class that refines `kind`, such as "loss" for a mark.
  std::string description = {};   // Names a shape without a label in a Chrome trace.

  std::string classes() const {
    return std::string(kind) + (variant.empty() ? "" : " ") + std::string(variant);
  }
};

struct Lane {
  std::string_view kind;
  std::string title = {};
  std::string subtitle = {};
  history::ActorId client = 0;
  history::NodeId node = 0;
  history::ResourceId resource = 0;
  int colour = 0;
  std::vector<Shape> shapes = {};
};

// A message. If it never arrived, its time is the instant at which it was sent.
struct Arrow {
  Shape shape;
  std::size_t from = 0, to = 0;  // Indices into Picture::lanes.
};

struct Picture {
  check::Interval shown = {};
  check::Interval violation = {};
  std::vector<Lane> lanes = {};
  std::vector<Arrow> arrows = {};
  std::string caption = {};  // States what the picture omits.
};

// Builds a picture that is small enough for a page. It covers the violation and its causes or, for
// a trace, as much of the run as possible.
Picture make_picture(const Record& record, const ViolationRun& run);
// Builds a picture that omits nothing.
Picture make_full_picture(const Record& record, const ViolationRun& run);

// These build the parts of a picture. They may skip what is outside `shown`.
std::vector<Lane> client_lanes(const Record& record, check::Interval shown);
std::vector<Lane> resource_lanes(const Record& record, check::Interval shown);
std::vector<Lane> server_lanes(const Record& record, check::Interval shown);
std::vector<Lane> sentinel_lanes(const Record& record, check::Interval shown);
Lane sentinel_decisions(const Record& record);
std::vector<Lane> fault_lanes(const Record& record);  // One for each fault.
// Orders the lanes by their sides in the last network split that is shown, and puts a lane between
// each two sides. Does nothing without a split.
void separate_sides(Picture& picture, const Record& record);
std::vector<Arrow> message_arrows(const Record& record, const Picture& picture,
                                  const ViolationRun& run);

// Returns the commands of the call that made the run's mistake. A design limit has none.
std::vector<const history::Message*> faulty_call(const Record& record, const ViolationRun& run);

// Returns the finding of the explained violation, or null if the run has none.
const check::Finding* explained_finding(const ViolationRun& run);

}  // namespace holdfast::report
