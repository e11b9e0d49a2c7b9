#include "scenarios/src/suite/measure/form_record.h"

#include <algorithm>
#include <utility>

#include <holdfast/detail/assert.h>

namespace holdfast::suite {

Duration step_of(Duration size) {
  Duration step = Ms(1);
  while (500 * step <= size) step *= 10;
  return step;
}

FormRecord::FormRecord(const Stage& stage, Row row, Duration largest)
    : stage_(stage), row_(info(row)), result_{.largest = largest}, figures_{.tolerance = largest} {
  HOLDFAST_CHECK(row_.has_size == (largest > Duration()));
}

void FormRecord::add(const WitnessPtr& run, Duration size) {
  const Observation& seen = run->seen;
  const bool is_planned = !figures_.planned;
  result_.has_cut_runs |= is_planned && !seen.is_complete;
  if (run->scenario.clients.empty()) return;  // It exceeded a limit, and so has not run.

  for (const check::Finding& bug : seen.bugs) result_.bugs.try_emplace(bug.key(), run);
  has_ordered_tokens_ &= seen.has_ordered_tokens;
  result_.has_promotion |= seen.promotion.has_value();
  if (is_completed(seen, size)) completed_sizes_.insert(size);
  is_tested_ |= seen.has_harm() || (seen.had_effect && seen.is_complete);
  if (!seen.is_exact) return;

  ByColumn<WitnessPtr>& witnesses = result_.witnesses;
  if (!has_witness() || seen.blocked > (is_planned ? figures_.blocked : least_new_block())) {
    figures_.blocked = seen.blocked;
    witnesses[Column::blocked] = run;
  }

  // A cell without harm is shown by the hardest run in which the fault has met a holder.
  const auto hardness = [](const Observation& one, Duration its_size) {
    return std::tuple(one.had_effect && one.is_complete, !one.holds_of_a.empty(),
                      one.promotion.has_value(), one.has_recovered(), its_size, one.blocked);
  };
  const WitnessPtr& shown = witnesses[Column::holders];
  if (figures_.has_one_holder &&
      (!shown || (is_planned && hardness(seen, size) > hardness(shown->seen, shown_size_)))) {
    witnesses[Column::holders] = witnesses[Column::data] = run;
    shown_size_ = size;
  }
  if (!seen.has_harm()) return;

  const bool is_first = std::exchange(figures_.has_one_holder, false);
  const bool is_worse = seen.measured.data > witnesses[Column::data]->seen.measured.data;
  if (is_first || is_worse) witnesses[Column::data] = run;
  if (is_first || size < shown_size_ || (size == shown_size_ && is_worse)) {
    witnesses[Column::holders] = run;
    shown_size_ = size;
  }
}

void FormRecord::add_whole_job(const WitnessPtr& run, Duration length) {
  const Observation& seen = run->seen;
  const auto is_whole = [&](const CriticalSection& hold) {
    return hold.end - hold.begin >= length && (hold.has_written || !stage_.parts.resource);
  };
  if (std::ranges::any_of(seen.holds_of_a, is_whole)) return;
  if (seen.is_complete) result_.unfinished_job = run;
  result_.has_cut_job = !seen.is_complete && seen.bugs.empty();
}

void FormRecord::lower_tolerance(Duration size) {
  HOLDFAST_CHECK(!figures_.has_one_holder && size <= figures_.tolerance);
  figures_.tolerance = size;
}

RowMeasurement FormRecord::finish(const FaultForm& form, std::set<int> corrections) && {
  if (row_.has_size) {
    const Duration completed = *std::prev(completed_sizes_.upper_bound(figures_.tolerance));
    figures_.is_bounded = figures_.has_one_holder && completed < figures_.tolerance;
    figures_.tolerance = completed;
    if (figures_.is_bounded && completed == Duration()) is_tested_ = false;
  }
  if (figures_.has_one_holder) figures_.servers = form.servers;
  figures_.data = data();
  figures_.blocked = rounded_blocked_time();
  result_.corrections = std::move(corrections);

  result_.form.values.fill(form.name);
  if (is_tested_) result_.figures = figures_;
  return std::move(result_);
}

bool FormRecord::would_change(const Observation& seen, Duration size, Duration error) const {
  const auto is_new = [&](const check::Finding& bug) { return !result_.bugs.contains(bug.key()); };
  const bool has_new_harm =
      seen.has_harm() && (figures_.has_one_holder || size < shown_size_ ||
                          seen.measured.data > result_.witnesses[Column::data]->seen.measured.data);
  return has_new_harm || !seen.is_complete || (has_ordered_tokens_ && !seen.has_ordered_tokens) ||
         std::ranges::any_of(seen.bugs, is_new) || seen.blocked > least_new_block() - error;
}

Data FormRecord::data() const {
  const model::GuardedSpec* const resource = stage_.parts.resource;
  if (resource == nullptr || stage_.subject.scenario.lock.permits > 1) return Data::not_tested;
  if (figures_.has_one_holder) return Data::safe;

  const check::DataState worst = result_.witnesses[Column::data]->seen.measured.data;
  if (worst == check::DataState::damaged) return Data::damaged;
  const bool has_held = resource->is_protected() && (has_ordered_tokens_ || !resource->fencing);
  return has_held ? Data::fenced : Data::at_risk;
}

// A long job counts only if it has not been stopped, as after the loss of its lease.
bool FormRecord::is_completed(const Observation& seen, Duration size) const {
  const auto is_whole = [size](const CriticalSection& one) { return one.end - one.begin >= size; };
  return seen.is_complete && (!row_.sizes_job() || std::ranges::any_of(seen.holds_of_a, is_whole));
}

// Returns the blocked time that a run must exceed to change the cell. A random caller may just have
// missed a poll or two. That is within the cell's resolution, and matters only to a requirement.
Duration FormRecord::least_new_block() const {
  const model::Scenario& file = stage_.subject.scenario;
  const bool is_exact = !figures_.planned || file.max_blocked || !file.max_blocked_in_rows.empty();
  const Duration shown = rounded_blocked_time();
  return is_exact || shown >= kUntilRepaired ? shown : shown + 2 * file.lock.options.retry;
}

// Rounds up to 0.1 s, or to 10 ms for a lock whose TTL is below a second.
Duration FormRecord::rounded_blocked_time() const {
  const Duration step = stage_.parts.ttl < Ms(1'000) ? Ms(10) : Ms(100), blocked = figures_.blocked;
  return blocked >= kUntilRepaired ? blocked : (blocked + step - Duration(1)) / step * step;
}

}  // namespace holdfast::suite
