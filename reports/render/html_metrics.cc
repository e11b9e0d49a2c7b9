// Renders the table of lock metrics over time.
#include <fmt/format.h>

#include "reports/explain/text.h"
#include "reports/metrics_timeline.h"
#include "reports/render/html_parts.h"

namespace holdfast::report {
namespace {

using history::Nanos;

std::string share(std::int64_t thousandths) {
  if (thousandths < 0) return "";
  return fmt::format("{}.{:02}", thousandths / 1000, thousandths % 1000 / 10);
}

bool has(const MetricsBucket& bucket, Nanos at) { return bucket.begin <= at && at < bucket.end; }

std::string bucket_row(const MetricsBucket& bucket, Nanos violation) {
  const std::uint64_t calls = bucket.acquired + bucket.failed;
  return fmt::format(
      "<tr><td class=\"when\">{} to {}</td><td class=\"number\">{}</td><td "
      "class=\"number\">{}</td><td class=\"number\">{}</td><td class=\"number\">{}</td><td "
      "class=\"number\">{}</td><td class=\"number\">{}</td><td class=\"number\">{}</td>"
      "<td>{}</td></tr>\n",
      seconds(bucket.begin), seconds(bucket.end), calls,
      calls == 0 ? "" : fmt::format("{} %", bucket.failed_percent()),
      calls == 0 ? "" : span(bucket.longest_wait), share(bucket.longest_hold), bucket.renewals,
      bucket.failed_renewals, bucket.losses,
      has(bucket, violation) ? "<span class=\"bad\">violated</span>" : "");
}

}  // namespace

std::string html_metrics(const Record& record, Nanos violation) {
  const std::vector<MetricsBucket> buckets = metrics_timeline(record);
  if (buckets.size() < 2) return "";
  std::string out =
      "<details open><summary>Lock metrics</summary>\n"
      "<div class=\"table\"><table>\n"
      "<thead><tr><th class=\"number\">time</th><th class=\"number\">acquires</th><th "
      "class=\"number\">failed</th><th class=\"number\">longest wait</th><th "
      "class=\"number\">longest hold / TTL</th><th class=\"number\">renewals</th><th "
      "class=\"number\">failed</th><th "
      "class=\"number\">losses</th><th></th></tr></thead>\n<tbody>\n";
  for (const MetricsBucket& bucket : buckets) {
    if (!bucket.empty() || has(bucket, violation)) out += bucket_row(bucket, violation);
  }
  return out +
         "</tbody></table>\n<p class=\"quiet\">Totals for all clients. An acquire is counted when "
         "it returns, and a hold when release is called.</p></div></details>\n";
}

}  // namespace holdfast::report
