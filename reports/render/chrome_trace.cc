#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "reports/render/formats.h"
#include "reports/render/masked_json.h"
#include "reports/render/picture.h"

namespace holdfast::report {
namespace {

class ChromeTrace {
 public:
  using Object = nlohmann::ordered_json;

  void add(std::size_t lane, Object event) {
    event["pid"] = lane + 1;
    events_ += events_.empty() ? "\n" : ",\n";
    events_ += report_text(event);
  }

  // Adds a slice to a thread of the given name. Slices of one thread must not overlap.
  void add_slice(std::size_t lane, std::string_view name, const Shape& shape, Object event = {}) {
    std::vector<Thread>& threads = threads_[{lane, name}];
    auto thread = std::ranges::find_if(
        threads, [&](const Thread& one) { return one.busy_until <= shape.time.begin; });
    if (thread == threads.end()) {
      thread = threads.insert(thread, Thread{.id = ++last_thread_});
      add(lane,
          {{"ph", "M"}, {"name", "thread_name"}, {"tid", thread->id}, {"args", {{"name", name}}}});
    }
    if (!shape.time.empty()) thread->busy_until = shape.time.end;
    event["ph"] = "X";
    event["name"] = shape.label.empty() ? shape.description : shape.label;
    event["cat"] = shape.classes();
    event["ts"] = static_cast<double>(shape.time.begin) / 1000;
    event["dur"] = static_cast<double>(shape.time.length()) / 1000;
    event["tid"] = thread->id;
    event["args"]["details"] = shape.tooltip;
    add(lane, std::move(event));
  }

  std::string text() const { return "{\"traceEvents\":[" + events_ + "\n]}\n"; }

 private:
  struct Thread {
    int id = 0;
    Nanos busy_until = 0;
  };
  std::map<std::pair<std::size_t, std::string_view>, std::vector<Thread>> threads_;
  int last_thread_ = 100'000;  // Thread ids must differ from process ids.
  std::string events_;
};

}  // namespace

std::string render_chrome_trace(const ViolationRun& run) {
  const Picture picture = make_full_picture(Record(run.history), run);
  ChromeTrace trace;
  for (std::size_t i = 0; i < picture.lanes.size(); ++i) {
    const Lane& lane = picture.lanes[i];
    const std::string name = lane.title + (lane.subtitle.empty() ? "" : ", ") + lane.subtitle;
    trace.add(i, {{"ph", "M"}, {"name", "process_name"}, {"args", {{"name", name}}}});
    for (const Shape& shape : lane.shapes) {
      if (shape.kind != "involved") trace.add_slice(i, shape.kind, shape);
    }
  }
  int flow = 0;
  for (const auto& [message, from, to] : picture.arrows) {
    const std::string id = std::to_string(++flow);
    const bool arrived = message.kind != "lost";
    Shape end = message;
    end.time.end = message.time.begin;
    trace.add_slice(from, "sent", end, {{"bind_id", id}, {"flow_out", arrived}});
    end.time = {message.time.end, message.time.end};
    if (arrived) trace.add_slice(to, "received", end, {{"bind_id", id}, {"flow_in", true}});
  }
  return trace.text();
}

}  // namespace holdfast::report
