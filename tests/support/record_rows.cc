// usage: holdfast_record_rows LOCK_FILE ROW...
//
// Prints a baseline that has only these rows. `holdfast test --update` would also search for bugs
// and measure all other rows, which a test of one row does not need. Not for locks with a driver.
#include <fstream>
#include <iostream>
#include <set>
#include <sstream>

#include "scenarios/src/suite/baseline.h"
#include "scenarios/src/suite/make_table.h"

int main(int count, char** arguments) {
  using namespace holdfast;
  HOLDFAST_CHECK(count > 2);
  std::ostringstream text;
  text << std::ifstream(arguments[1]).rdbuf();
  const auto subject = std::get<plan::Subject>(plan::parse_subject(text.str(), arguments[1]));

  std::set<suite::Row> rows;
  for (int i = 2; i < count; ++i) {
    const suite::RowInfo* const row = suite::find_row(arguments[i]);
    HOLDFAST_CHECK(row != nullptr);
    rows.insert(row->id);
  }

  const std::optional<suite::Baseline> earlier;
  const suite::TestSetup setup{.subject = subject,
                               .job = suite::job_of(subject, std::nullopt),
                               .baseline = earlier,
                               .rows = rows,
                               .options = {},
                               .updates_baseline = true};
  suite::TableMaker maker(setup);
  for (const std::uint64_t form : maker.missing_forms(maker.rows())) {
    maker.add_form(form, maker.measure(form, {}));
  }
  suite::Table table = maker.table();
  table.is_filtered = false;  // No fault of these rows was left out.
  std::cout << suite::baseline_text(suite::make_baseline(subject, table));
}
