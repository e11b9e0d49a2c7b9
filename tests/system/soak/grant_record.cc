#include "tests/system/soak/grant_record.h"

#include <fmt/format.h>

#include <sstream>

namespace holdfast::soak {

std::string to_line(const GrantRecord& record) {
  const auto ns = [](Instant at) { return at.time_since_epoch().count(); };
  return fmt::format("{} {} {} {} {} {} {} {} {} .\n", record.name, ns(record.asked),
                     ns(record.had), ns(record.promised_to), record.token, record.stale_refused,
                     record.owner_refused, record.told_lost ? 1 : 0, record.wrote_late ? 1 : 0);
}

std::optional<GrantRecord> parse_grant_record(const std::string& line) {
  std::istringstream in(line);
  GrantRecord record;
  std::int64_t asked = 0;
  std::int64_t had = 0;
  std::int64_t promised_to = 0;
  std::string end;  // a line that was torn has none
  in >> record.name >> asked >> had >> promised_to >> record.token >> record.stale_refused >>
      record.owner_refused >> record.told_lost >> record.wrote_late >> end;
  if (!in || end != ".") return std::nullopt;
  record.asked = Instant(Duration(asked));
  record.had = Instant(Duration(had));
  record.promised_to = Instant(Duration(promised_to));
  return record;
}

}  // namespace holdfast::soak
