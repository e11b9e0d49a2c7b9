#include "scenarios/src/suite/setting_fixes.h"

#include <algorithm>
#include <map>

#include "scenarios/src/clients/external/capabilities.h"
#include "scenarios/src/clients/external/description.h"
#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/model/text/duration.h"
#include "scenarios/src/suite/measure/fault_forms.h"
#include "scenarios/src/suite/requirements.h"

namespace holdfast::suite {
namespace {

using Settings = std::map<std::string, std::string>;  // See overrides.h.

Settings both(Settings first, const Settings& second) {
  first.insert(second.begin(), second.end());
  return first;
}

// Returns a setting for about `value`, rounded down to two digits.
Settings duration_setting(const std::string& pointer, Duration value) {
  Duration step = Ms(1);
  while (100 * step <= value) step *= 10;
  return {{pointer, '"' + model::duration_literal(value - value % step) + '"'}};
}

// Guesses which changes could help, the smallest first. Only a measurement makes one a fix.
class Candidates {
 public:
  Candidates(const model::Scenario& file, const Table& table) : file_(file), table_(table) {
    for (const TableRow& row : table.rows) {
      if (!row.measured.figures) continue;
      if (row.misses(Column::holders)) add_for_overlap(row);
      if (row.misses(Column::blocked)) add_for_blocked_time(row);
    }
  }

  std::vector<Settings> all;

 private:
  void add(const Settings& settings) {
    if (!settings.empty() && std::ranges::count(all, settings) == 0) all.push_back(settings);
  }

  void add_for_overlap(const TableRow& row) {
    // A watchdog leaves two thirds or half of the TTL for a fault. The extra fifth covers the
    // lock's allowance for drift, and the rounding.
    const auto ttl_for = [](Duration lease) {
      return duration_setting("/lock/ttl", lease * 6 / 5);
    };
    const Duration size = row.survives ? row.survives->size.value_or(Duration()) : Duration();
    if (row.id == Row::no_fault || size > Duration()) {
      const Duration whole = row.id == Row::long_work ? size : table_.job.length + size;
      for (const Duration lease : {size * 3 / 2, size * 2}) {
        if (lock_.watchdog && lease < whole && size > Duration()) add(ttl_for(lease));
      }
      add(ttl_for(whole));
      add(watchdog());
      if (size > Duration()) add(both(watchdog(), ttl_for(size * 3 / 2)));
    }

    if (row.id <= Row::long_work && lock_.max_hold) add({{"/lock/max_hold", "null"}});
    if (row.id == Row::restart || row.id == Row::power_loss) add(fsync());
    if (needs_promotion(row.id)) add(wait());
    if (row.id <= Row::long_work) return;  // A job that is stopped or rejected is not done.

    add(fencing());
    const Settings stop{{"/abort_on_loss", "true"}};
    add(needs_promotion(row.id) ? both(wait(), stop) : stop);
  }

  void add_for_blocked_time(const TableRow& row) {
    const Duration limit = table_.max_blocked.value();
    if (lock_.retry > limit / 4) add(duration_setting("/lock/retry", limit / 10));

    // A tenth of the limit is left for the luck of the next measurement.
    const Duration excess = row.measured.figures->blocked - limit * 9 / 10;
    if (excess < lock_.ttl) {
      add(duration_setting("/lock/ttl", lock_.ttl - excess));
      add(both(duration_setting("/lock/ttl", lock_.ttl - excess), watchdog()));
    }

    if (!needs_promotion(row.id)) return;
    Settings faster;
    if (file_.cluster) faster = duration_setting("/cluster/node_timeout", limit / 3);
    for (const model::ServerSpec& server : file_.servers) {
      if (server.monitor.sentinels.empty()) continue;
      faster.merge(duration_setting("/servers/" + server.name + "/down_after", limit / 3));
    }
    add(faster);
  }

  // For most drivers, "watchdog" only describes the lock, and switches nothing on.
  Settings watchdog() const {
    const model::DriverSpec* const driver = file_.lock.driver();
    if (lock_.watchdog || (driver && !external::describe(file_, *driver).watchdog)) return {};
    return {{"/lock/watchdog", "true"}};
  }

  Settings fencing() const {
    if (!worlds::claims_of(file_).can_fence) return {};
    Settings settings;
    if (file_.lock.is_built_in() && !lock_.fencing) settings["/lock/fencing"] = "true";
    if (!lock_.fencing_clock) settings["/lock/fencing_clock"] = "true";
    for (const model::GuardedSpec& resource : file_.guarded) {
      const bool is_fenced = resource.fencing && resource.fence_reads;
      if (!is_fenced) settings["/guarded/" + resource.name + "/fencing"] = "true";
    }
    return settings;
  }

  Settings fsync() const {
    Settings settings;
    for (const model::ServerSpec& server : file_.servers) {
      if (server.persistence == model::Persistence::aof_always) continue;
      settings["/servers/" + server.name + "/persistence"] = R"("aof_always")";
    }
    return settings;
  }

  Settings wait() const {
    const auto replicas =
        std::ranges::count(file_.servers, file_.lock.nodes.front(), &model::ServerSpec::replica_of);
    Settings settings;
    if (!file_.lock.is_built_in()) return settings;
    if (lock_.replicas < replicas) settings["/lock/replicas"] = std::to_string(replicas);
    if (!lock_.confirm_renewals) settings["/lock/confirm_renewals"] = "true";
    return settings;
  }

  const model::Scenario& file_;
  const LockOptions& lock_ = file_.lock.options;
  const Table& table_;
};

// Returns the lock file with these settings, or nullopt if its lock does not support them.
std::optional<plan::Subject> with_settings(const model::Scenario& file, const Settings& settings) {
  try {
    auto parsed = plan::parse_subject(file.text, file.file, both(settings, file.overrides));
    if (auto* subject = std::get_if<plan::Subject>(&parsed)) return std::move(*subject);
  } catch (const external::Failure& failure) {
    if (failure.exit_code != external::Failure::kRejected) throw;
  }
  return std::nullopt;
}

// Returns the rows of `table` that `changed` fixes, or none if it breaks a requirement.
std::vector<TableRow*> rows_fixed_by(const plan::Subject& changed, Table& table) {
  const Meter meter(changed, table.job.length);
  const auto judge = [&](Row id) { return judged_row(meter, id, {}).value_or(TableRow{id}); };

  std::vector<TableRow*> fixed;
  std::set<Row> judged;
  for (TableRow& row : table.rows) {
    if (!row.misses_requirement()) continue;
    const TableRow now = judge(row.id);
    const auto is_broken = [&](Column column) { return now.misses(column) && !row.misses(column); };
    if (std::ranges::any_of(kColumns, is_broken)) return {};

    // A driver that ignores the new setting no longer matches its file, which shows as a bug.
    if (now.measured.bugs.size() > row.measured.bugs.size()) return {};
    if (!now.misses_requirement()) fixed.push_back(&row);
    judged.insert(row.id);
  }

  const model::Scenario& file = changed.scenario;
  const auto is_broken = [&](const RowInfo& row) {
    const bool is_required = row.id == Row::no_fault || file.max_blocked ||
                             std::ranges::count(file.survives, row.name, &model::Requirement::row);
    return is_required && !judged.contains(row.id) && judge(row.id).misses_requirement();
  };
  if (!fixed.empty() && std::ranges::any_of(kRows, is_broken)) fixed.clear();
  return fixed;
}

}  // namespace

void add_fixes(const plan::Subject& subject, const search::SearchOptions& options, Table& table) {
  const std::size_t missed = table.rows_where(&TableRow::misses_requirement).size();
  std::map<Row, std::size_t> reach;  // How many rows the fix of a row fixes.

  for (const Settings& settings : Candidates(subject.scenario, table).all) {
    const std::string text = model::as_options(settings).substr(1);
    options.on_progress("testing " + text);
    const auto changed = with_settings(subject.scenario, settings);
    if (!changed) continue;

    const std::vector<TableRow*> fixed = rows_fixed_by(*changed, table);
    for (TableRow* const row : fixed) {
      if (reach[row->id] >= fixed.size()) continue;
      reach[row->id] = fixed.size();
      row->fix = text;
    }
    if (fixed.size() == missed) return;
  }
}

}  // namespace holdfast::suite
