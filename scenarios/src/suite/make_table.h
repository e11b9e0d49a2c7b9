// Measures and judges the table of a lock file, one form at a time. The forms are numbered, so that
// threads and shards can share them as they share the trials of a search.
#pragma once

#include <atomic>
#include <deque>
#include <optional>
#include <set>
#include <vector>

#include "scenarios/src/suite/baseline.h"

namespace holdfast::suite {

// The functions that simulate throw like SimRun::run().
class TableMaker {
 public:
  // Plans the rows in `only`, or all if that is empty. The subject must be no application. It and
  // the baseline must outlive this object.
  TableMaker(const plan::Subject& subject, Job job, const std::set<Row>& only,
             const std::optional<Baseline>& baseline, const plan::FaultFilter& filter,
             bool is_recording);

  std::size_t rows() const;
  std::uint64_t forms() const { return queue_.size(); }
  // Returns how many forms answer the file's "survives" and "max_blocked". They are the first.
  std::uint64_t required_forms() const { return required_forms_; }
  // Returns the forms of a shard. All shards get about the same effort.
  std::vector<std::uint64_t> forms_in(engine::Share share) const;
  double effort(std::uint64_t form) const;  // See RowPlan::Form.

  // Measures a form, or takes it from `saved` if that has it and its runs bear it out. After the
  // last form of a row, compares that with the requirements and the baseline, and returns it.
  // Otherwise returns null. Several threads may add forms, but each form only once.
  const TableRow* add_form(std::uint64_t form, const SavedForms& saved);
  bool has_form(std::uint64_t form) const { return queue_.at(form).is_added; }
  // Measures a form for a shard. Thread-safe.
  SavedForms::value_type save_form(std::uint64_t form) const;

  std::vector<Row> missing_rows() const;
  // Returns the rows that are known, without fixes. No thread may still be adding a form.
  Table table() &&;

 private:
  struct OpenRow {
    explicit OpenRow(RowPlan planned) : plan(std::move(planned)) {}
    const RowPlan plan;
    std::vector<RowMeasurement> forms{plan.forms.size()};
    std::atomic<std::size_t> missing_forms = forms.size();
    bool is_wanted = true, is_finished = false;
    std::optional<TableRow> result = {};  // Stays empty if the table does not show the row.
  };
  struct Place {
    OpenRow* row;
    std::size_t form;
    bool is_added = false;
    std::string key() const;  // For SavedForms.
  };
  void make_queue();
  void finish(OpenRow& open) const;

  const plan::Subject& subject_;
  const std::optional<Baseline>& baseline_;
  const Meter meter_;
  Table table_;
  std::deque<OpenRow> rows_;  // In the order of the table.
  std::vector<Place> queue_;
  std::uint64_t required_forms_ = 0;
};

}  // namespace holdfast::suite
