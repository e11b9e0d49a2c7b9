#include "tests/lockcore/soak/grant_record.h"

#include <fmt/format.h>

#include <sstream>

namespace holdfast::soak {

std::string to_line(const GrantRecord& record) {
  const auto ns = [](Instant at) { return at.time_since_epoch().count(); };
  return fmt::format("{} {} {} {} {} {} {} {} {} .\n", record.name, ns(record.requested_at),
                     ns(record.acquired_at), ns(record.valid_until), record.token,
                     record.stale_refused, record.owner_refused, record.loss_notified ? 1 : 0,
                     record.wrote_late ? 1 : 0);
}

std::optional<GrantRecord> parse_grant_record(const std::string& line) {
  std::istringstream in(line);
  GrantRecord record;
  std::int64_t requested_at = 0;
  std::int64_t acquired_at = 0;
  std::int64_t valid_until = 0;
  std::string end;  // A truncated line lacks the final ".".
  in >> record.name >> requested_at >> acquired_at >> valid_until >> record.token >>
      record.stale_refused >> record.owner_refused >> record.loss_notified >> record.wrote_late >>
      end;
  if (!in || end != ".") return std::nullopt;
  record.requested_at = Instant(Duration(requested_at));
  record.acquired_at = Instant(Duration(acquired_at));
  record.valid_until = Instant(Duration(valid_until));
  return record;
}

}  // namespace holdfast::soak
