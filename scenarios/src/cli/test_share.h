// How a shard file has what a shard of `holdfast test` has done for one lock file.
#pragma once

#include "scenarios/src/cli/sharding.h"
#include "scenarios/src/suite/course.h"

template <>
struct nlohmann::adl_serializer<holdfast::Duration> {
  static void to_json(json& out, holdfast::Duration time) { out = time.count(); }
  static void from_json(const json& in, holdfast::Duration& time) {
    time = holdfast::Duration(in.get<holdfast::Duration::rep>());
  }
};

namespace holdfast::check {
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Finding, check, harmed, cause, excuse, call, suffix, origin,
                                   needs_no_fault)
}  // namespace holdfast::check

namespace holdfast::search {
HOLDFAST_SHARD_MEMBERS(Rank, is_inexact, is_accepted, lacks_keys, has_second_cause, unusualness,
                       severity, faults, events, trial_number)
HOLDFAST_SHARD_MEMBERS(Example, trial, finding, rank, first_run, seed, complete, worst_harm,
                       needs_no_fault)
HOLDFAST_SHARD_MEMBERS(PlannedRun, site, command, fault, is_large, state, worst)
HOLDFAST_SHARD_MEMBERS(SearchResult, totals, unfinished, faults, checked, examples, unconfirmed,
                       planned, key_gap, exercise, was_planned, lacks_sites, early_end, is_replay)
}  // namespace holdfast::search

namespace holdfast::suite {
HOLDFAST_SHARD_MEMBERS(PlannedFigures, has_one_holder, tolerance, blocked)
HOLDFAST_SHARD_MEMBERS(Figures, has_one_holder, tolerance, data, blocked, is_bounded, servers,
                       planned)
HOLDFAST_SHARD_MEMBERS(SavedRun, trial, seed, blocked)
HOLDFAST_SHARD_MEMBERS(SavedForm, job, figures, witnesses, unfinished_job, bugs, corrections,
                       has_cut_job, has_cut_runs, has_promotion)
HOLDFAST_SHARD_MEMBERS(TestShare, search, forms)
}  // namespace holdfast::suite
