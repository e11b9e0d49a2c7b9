#include "scenarios/src/suite/setting_fixes.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/replay/remedies.h"
#include "scenarios/src/suite/baseline.h"
#include "scenarios/src/suite/requirements.h"

namespace holdfast::suite {
namespace {

using replay::Fix;
using replay::Remedy;

using Cell = std::pair<Row, Column>;

// A fix, and the cells that are still missed with it.
struct Attempt {
  Fix fix;
  std::shared_ptr<Retest> test;
  std::set<Cell> missed;
};

// Guesses which further remedies could help, the smallest first. Only a measurement makes one a
// fix.
class Candidates {
 public:
  Candidates(const Attempt& base, Duration job) : base_(base.fix), job_(job) {
    for (const auto& [id, column] : base.missed) {
      const TableRow& row = (*base.test)[id];
      if (!row.measured.figures) continue;
      if (column == Column::holders) add_for_overlap(row);
      if (column == Column::blocked) add_for_blocked_time(row);
    }
    for (const Fix& fix : replay::with_driver_options(base_)) add(fix, others);
  }

  // A check in the store protects the data from most faults, but not every store can have one.
  std::vector<Fix> for_data, others;

 private:
  using enum Remedy;

  // Returns the base with those of the remedies that it can use.
  Fix with(const std::vector<Remedy>& remedies, const replay::Goal& goal = {}) const {
    Fix fix = base_;
    for (const Remedy remedy : remedies) fix = with_remedy(fix, remedy, goal).value_or(fix);
    return fix;
  }

  void add(const Fix& fix, std::vector<Fix>& list) const {
    const bool is_known = std::ranges::count(list, fix.settings, &Fix::settings) > 0;
    if (fix.settings != base_.settings && !is_known) list.push_back(fix);
  }
  void add(const std::vector<Remedy>& remedies, const replay::Goal& goal = {}) {
    add(with(remedies, goal), others);
  }

  void add_for_overlap(const TableRow& row) {
    // A watchdog leaves two thirds or half of the TTL for a fault. The extra fifth covers the
    // lock's allowance for drift, and the rounding.
    const auto ttl_for = [](Duration lease) { return replay::Goal{.ttl = lease * 6 / 5}; };
    const Duration size = row.survives ? row.survives->size.value_or(Duration()) : Duration();
    if (row.id == Row::restart || row.id == Row::power_loss) add({aof_always});
    if (row.id == Row::eviction) add({no_eviction});
    if (row.id == Row::no_fault || size > Duration()) {
      const Duration whole = row.id == Row::long_work ? size : job_ + size;
      for (const Duration lease : {size * 3 / 2, size * 2}) {
        if (lock_.watchdog && lease < whole) add({longer_ttl}, ttl_for(lease));
      }
      add({longer_ttl}, ttl_for(whole));
      add({watchdog});
      add({watchdog, longer_ttl}, ttl_for(size * 3 / 2));

      // TCP can double a partition, and a delay counts once for each round trip of the job.
      if (info(row.id).has_fault) add({longer_ttl}, ttl_for(whole + 3 * size));
    }
    if (!info(row.id).has_fault) {
      return add({no_max_hold});  // A job that is stopped or rejected is not done.
    }

    add(with({fencing, fencing_clock}), for_data);
    add(with({version_check, idempotency_key}), for_data);
    add({stop_on_loss});
    if (row.id == Row::restart || row.id == Row::power_loss) add({aof_always, stop_on_loss});

    // Each further WAIT is stricter: for the renewals, for a majority, and then for all replicas.
    std::vector<Remedy> waits{wait};
    for (; info(row.id).needs_promotion && waits.size() <= file_.servers.size();
         waits.push_back(wait)) {
      add(waits);
      if (const auto stopping = with_remedy(with(waits), stop_on_loss)) add(*stopping, others);
    }
  }

  void add_for_blocked_time(const TableRow& row) {
    // A tenth of the limit is left for the luck of the next measurement.
    const Duration limit = row.max_blocked.value();
    const Duration blocked = row.measured.figures->blocked, excess = blocked - limit * 9 / 10;
    const replay::Goal goal{lock_.ttl - std::min(excess, lock_.ttl), limit};

    add({faster_retry}, goal);
    // A waiter may sleep for a share of the TTL, too. Then a smaller cut is enough.
    const double share = std::chrono::duration<double>(limit * 9 / 10) / blocked;
    const auto scaled = std::chrono::round<Duration>(lock_.ttl * share);
    if (blocked < kUntilRepaired && scaled > goal.ttl * 5 / 4) add({shorter_ttl}, {scaled, limit});
    if (applies(file_, shorter_ttl, goal)) {
      add({shorter_ttl}, goal);
      add({shorter_ttl, watchdog}, goal);
    }
    if (info(row.id).needs_promotion) add({faster_failover}, goal);
    add({fencing_clock});
  }

  const Fix& base_;
  const Duration job_;
  const model::Scenario& file_ = base_.scenario;
  const FullLockOptions& lock_ = file_.lock.options;
};

// Returns true if `now` has a harm at a size that `before` has not tried, and none that it has.
bool is_beyond_comparison(const TableRow& now) {
  return info(now.id).has_size && now.before && now.measured.figures &&
         now.before->limit() == kForEver &&
         now.measured.figures->tolerance >= now.before->tolerance;
}

// Returns true if the row's runs can include an election, which needs many seeds.
bool is_costly(Row id) { return info(id).needs_promotion || info(id).stops_masters; }

// Returns a required cell that only `after` misses.
std::optional<Cell> find_broken_cell(Retest& before, Retest& after, bool has_costly_rows) {
  for (const RowInfo& row : kRows) {
    if (!is_required(after.file(), row.id) || (is_costly(row.id) && !has_costly_rows)) continue;
    for (const Column column : kColumns) {
      if (after[row.id].misses(column) && !before[row.id].misses(column)) {
        return Cell(row.id, column);
      }
    }
  }
  return std::nullopt;
}

class FixSearch {
 public:
  FixSearch(const FixSetup& setup, TestResult& done, std::set<Cell> missed)
      : setup_(setup), done_(done), missed_(std::move(missed)) {}

  void run() {
    // The subject has renamed servers and added resources, which its file does not know.
    const auto file = replay::with_settings(setup_.test.subject.scenario, {});
    const auto original = std::make_shared<Retest>(setup_, setup_.test.subject);
    if (!file) return;
    original->reuse(done_, /*is_same_file=*/true);
    const Attempt unchanged{Fix(*file), original, missed_};

    find_fixes(*file, unchanged);
    for (const Attempt& attempt : offered_) check(unchanged, attempt);
  }

 private:
  // A setting is a smaller change than a column in the database, so it comes first.
  void find_fixes(const model::Scenario& file, const Attempt& unchanged) {
    const Candidates first(unchanged, setup_.test.job.length);
    const Attempt without = completed(best_of(unchanged, first.others), /*may_guard=*/false);
    if (without.missed.empty()) offer(without);
    const Attempt with_checks = completed(best_of(unchanged, first.for_data), /*may_guard=*/true);
    offer(with_checks);
    if (without.missed.empty()) return;

    // A part of a whole fix that leaves requirements missed is not worth a further test.
    const bool is_mere_part = with_checks.missed.empty() &&
                              std::ranges::includes(with_checks.fix.settings, without.fix.settings);
    if (!is_mere_part) offer(without);

    // A TTL that is short enough for one row may be too short for another, unless the data is safe.
    if (conflicting_ && with_checks.missed == missed_) {
      if (const auto both = with_remedy(*conflicting_, Remedy::version_check)) {
        offer(completed(best_of(unchanged, {*both}), /*may_guard=*/true));
      }
    }
    offer_stand_in(file, with_checks, without);
  }

  static std::string options_of(const Fix& fix) {
    return model::as_options(fix.settings).substr(1);
  }

  // Returns `base` if no candidate is an improvement.
  Attempt best_of(const Attempt& base, const std::vector<Fix>& candidates) {
    Attempt best = base;
    for (const Fix& fix : candidates) {
      if (best.missed.empty()) break;
      auto attempt = improvement(base, fix, best.missed.size());
      if (attempt) best = std::move(*attempt);
    }
    return best;
  }

  // Adds remedies to a fix while they help, as its user would in the next tests.
  Attempt completed(Attempt attempt, bool may_guard) {
    std::size_t missed = missed_.size();
    while (!attempt.missed.empty() && attempt.missed.size() < missed) {
      missed = attempt.missed.size();
      Candidates next(attempt, setup_.test.job.length);
      if (may_guard) std::ranges::move(next.for_data, std::back_inserter(next.others));
      attempt = best_of(attempt, next.others);
    }
    return attempt;
  }

  // Returns the attempt with `fix`, if it leaves fewer than `most` cells, and breaks none.
  std::optional<Attempt> improvement(const Attempt& base, const Fix& fix, std::size_t most) {
    setup_.options.on_progress("testing " + options_of(fix));
    Attempt attempt{fix, retest_with(fix), base.missed};
    if (!attempt.test) return std::nullopt;
    Retest &before = *base.test, &after = *attempt.test;

    // A cheap row often rules the fix out, as a crash does for a long TTL.
    std::size_t still_missed = 0;
    for (const bool has_costly_rows : {false, true}) {
      for (const auto& [id, column] : base.missed) {
        if (is_costly(id) != has_costly_rows) continue;
        // A driver that ignores the new setting no longer matches its file, which shows as a bug.
        if (after[id].measured.bugs.size() > before[id].measured.bugs.size()) return std::nullopt;
        if (!after[id].misses(column)) {
          attempt.missed.erase({id, column});
        } else if (++still_missed >= most) {
          return std::nullopt;
        }
      }
      if (attempt.missed.size() >= most) continue;
      if (const auto broken = find_broken_cell(before, after, has_costly_rows)) {
        if (!fix.replaced_lock) note_conflict(base, attempt, *broken);
        return std::nullopt;
      }
    }
    return attempt;
  }

  // Returns true if each run has the same holders with the fix, which `test` has applied.
  bool keeps_holders(const Fix& fix, const Retest& test) const {
    const auto reads = [](const model::Scenario& file) {
      return std::ranges::none_of(file.guarded, &model::GuardedSpec::is_written_unread);
    };
    return fix.changes_only_resources() && reads(setup_.test.subject.scenario) &&
           reads(test.file());
  }

  std::shared_ptr<Retest> retest_with(const Fix& fix) {
    const auto [place, is_new] = retests_.try_emplace(fix.settings);
    if (is_new) place->second = Retest::with(setup_, fix.settings);
    if (is_new && place->second && keeps_holders(fix, *place->second)) {
      place->second->reuse(done_, /*is_same_file=*/false);
    }
    return place->second;
  }

  void note_conflict(const Attempt& base, const Attempt& attempt, Cell broken) {
    if (!conflicting_ && broken.second != Column::blocked && info(broken.first).has_fault) {
      conflicting_ = attempt.fix;
    }
    for (const Cell& cell : base.missed) {
      TableRow& row = row_of(cell.first);
      if (attempt.missed.contains(cell) || !row.conflicting_fix.empty()) continue;
      row.conflicting_fix = options_of(attempt.fix);
      row.conflict = broken;
    }
  }

  // The built-in lock is evidence for the user's only if it misses the same cells.
  void offer_stand_in(const model::Scenario& file, const Attempt& with_checks,
                      const Attempt& without) {
    const std::optional<Fix> stand_in = replay::with_stand_in(file);
    const auto test = stand_in ? retest_with(*stand_in) : nullptr;
    const auto is_missed = [&](Cell cell) { return (*test)[cell.first].misses(cell.second); };
    if (!test || !std::ranges::all_of(missed_, is_missed)) return;

    const Attempt unchanged{*stand_in, test, missed_};
    const Attempt first = best_of(unchanged, Candidates(unchanged, setup_.test.job.length).others);
    const Attempt whole = completed(first, /*may_guard=*/!with_checks.missed.empty());
    if (whole.missed.size() < without.missed.size()) offer(whole);
  }

  // Adds the attempt to each row that it fixes.
  void offer(const Attempt& attempt) {
    if (attempt.missed == missed_) return;
    const TableFix fix{
        options_of(attempt.fix), attempt.fix.described(), attempt.test->command(), {}};
    std::vector<Row> rows;
    for (const auto& [id, column] : missed_) {
      if (attempt.missed.contains({id, column})) continue;
      std::vector<TableFix>& fixes = row_of(id).fixes;
      if (fixes.empty() || fixes.back().options != fix.options) {
        fixes.push_back(fix);
        rows.push_back(id);
      }
      fixes.back().meets[column] = true;
    }
    if (!rows.empty()) setup_.on_fix(fix, rows);
    offered_.push_back(attempt);
  }

  // Finds out what an offered fix does to the rest of the test.
  void check(const Attempt& unchanged, const Attempt& attempt) {
    const std::string options = options_of(attempt.fix);
    setup_.options.on_progress("checking the rest of the test with " + options);
    FixCheck checked;
    checked.is_done = true;
    if (!keeps_holders(attempt.fix, *attempt.test)) {
      checked.worse = worse_rows(*unchanged.test, *attempt.test);
      checked.outdated_rows = outdated_rows(*attempt.test);
    }
    checked.failure = attempt.test->failure();

    for (TableRow& row : done_.table->rows) {
      for (TableFix& fix : row.fixes) {
        if (fix.options == options) fix.check = checked;
      }
    }
  }

  // Returns the rows that are worse than the baseline, although the fix's command lacks them.
  std::vector<std::string> outdated_rows(Retest& changed) const {
    const TestSetup& test = setup_.test;
    std::vector<std::string> names;
    if (!test.baseline || !test.rows || test.rows->empty()) return names;
    for (const RowInfo& one : kRows) {
      if (test.rows->contains(one.id) || is_required(changed.file(), one.id)) continue;
      std::optional<TableRow> row;
      if (changed[one.id].applies) row = changed[one.id];
      compare_with(*test.baseline, one.id, /*is_filtered=*/false, row);
      if (row && row->regresses()) names.emplace_back(one.name);
    }
    return names;
  }

  std::vector<TableRow> worse_rows(Retest& unchanged, Retest& changed) const {
    std::vector<Row> all(kRows.size());
    std::ranges::transform(kRows, all.begin(), &RowInfo::id);
    unchanged.measure(all);
    changed.measure(all);

    std::vector<TableRow> worse;
    for (const Row id : all) {
      TableRow row = changed[id];
      row.compliance = {};  // A cell has a price even if it stays within its limit.
      for (TableRow& form : row.forms) form.compliance = {};
      compare(recorded_forms(unchanged[id]), done_.table->retry, row);

      for (TableRow& form : row.forms) {
        if (is_beyond_comparison(form)) form.changes[Column::holders] = Change::none;
      }
      if (row.regresses()) worse.push_back(std::move(row));
    }
    return worse;
  }

  TableRow& row_of(Row id) { return *std::ranges::find(done_.table->rows, id, &TableRow::id); }

  const FixSetup& setup_;
  TestResult& done_;
  const std::set<Cell> missed_;
  std::map<replay::Settings, std::shared_ptr<Retest>> retests_;
  std::vector<Attempt> offered_;
  std::optional<Fix> conflicting_;  // The first that has failed only because of two holders.
};

}  // namespace

void add_fixes(const FixSetup& setup, TestResult& done) {
  std::set<Cell> missed;
  for (const TableRow& row : done.table.value().rows) {
    for (const Column column : {Column::holders, Column::blocked}) {
      if (row.misses(column) && row.gap.empty()) missed.emplace(row.id, column);
    }
  }
  if (!missed.empty()) FixSearch(setup, done, std::move(missed)).run();
}

}  // namespace holdfast::suite
