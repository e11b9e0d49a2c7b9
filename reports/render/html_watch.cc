// The figures that monitoring would have shown while the run went on.
#include <fmt/format.h>

#include "reports/explain/words.h"
#include "reports/metrics_timeline.h"
#include "reports/render/html_parts.h"

namespace holdfast::report {
namespace {

using history::Nanos;

std::string share(std::int64_t thousandths) {
  if (thousandths < 0) return "";
  return fmt::format("{}.{:02}", thousandths / 1000, thousandths % 1000 / 10);
}

bool has(const WatchSlice& slice, Nanos at) { return slice.begin <= at && at < slice.end; }

std::string slice_row(const WatchSlice& slice, Nanos violation) {
  const std::uint64_t calls = slice.acquired + slice.failed;
  return fmt::format(
      "<tr><td class=\"when\">{} to {}</td><td class=\"number\">{}</td><td "
      "class=\"number\">{}</td><td class=\"number\">{}</td><td class=\"number\">{}</td><td "
      "class=\"number\">{}</td><td class=\"number\">{}</td><td class=\"number\">{}</td>"
      "<td>{}</td></tr>\n",
      seconds(slice.begin), seconds(slice.end), calls,
      calls == 0 ? "" : fmt::format("{} %", slice.failed_percent()),
      calls == 0 ? "" : span(slice.longest_wait), share(slice.longest_hold), slice.renewals,
      slice.failed_renewals, slice.losses,
      has(slice, violation) ? "<span class=\"bad\">violated</span>" : "");
}

}  // namespace

std::string html_watch(const Record& record, Nanos violation) {
  const std::vector<WatchSlice> slices = watch(record);
  if (slices.size() < 2) return "";
  std::string out =
      "<details open><summary>What monitoring would have shown</summary>\n<div class=\"table\">"
      "<table>\n<thead><tr><th class=\"number\">time</th><th class=\"number\">acquires</th><th "
      "class=\"number\">failed</th><th class=\"number\">longest wait</th><th class=\"number\">"
      "longest hold by its lease</th><th class=\"number\">renewals</th><th class=\"number\">"
      "failed</th><th class=\"number\">losses</th><th></th></tr></thead>\n<tbody>\n";
  for (const WatchSlice& slice : slices) {
    if (!slice.empty() || has(slice, violation)) out += slice_row(slice, violation);
  }
  return out +
         "</tbody></table>\n<p class=\"quiet\">All clients together, as "
         "lockcore/include/holdfast/metrics.h counts; "
         "a "
         "call when it returns, a hold when its release is called.</p></div></details>\n";
}

}  // namespace holdfast::report
