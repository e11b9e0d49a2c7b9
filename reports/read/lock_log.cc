// Checks the "acquired" and "released" lines that a service logs. scenarios/docs/check.md has the
// rules.
#include <algorithm>
#include <cmath>
#include <ctime>
#include <deque>
#include <map>
#include <set>
#include <tuple>

#include "reports/read/check_history.h"
#include "reports/read/json_fields.h"
#include "reports/text/plain_text.h"

namespace holdfast::report {
namespace {

using check::Invariant;
using history::Kind;
using history::Nanos;

constexpr std::int64_t kNoFencingToken = -1;
constexpr Nanos kLogSecond = 1'000'000'000, kYear2100 = 4'102'444'800;

// Converts an RFC 3339 time to nanoseconds since 1970. The result is negative for invalid input.
Nanos parse_timestamp(const std::string& text) {
  std::tm time{}, zone{};
  const char* rest = strptime(text.c_str(), text.find('T') == 10 ? "%FT%T" : "%F %T", &time);
  if (rest == nullptr) return -1;
  Nanos fraction = 0;
  if (*rest == '.') {
    ++rest;
    for (Nanos unit = kLogSecond / 10; *rest >= '0' && *rest <= '9'; unit /= 10, ++rest) {
      fraction += (*rest - '0') * unit;
    }
  }
  if (strptime(rest, "%z", &zone) != text.data() + text.size()) return -1;
  const int day = time.tm_mday;  // timegm() changes a day that the month does not have.
  const Nanos whole = timegm(&time) - zone.tm_gmtoff;
  return day != time.tm_mday || whole < 0 || whole > kYear2100 ? -1 : whole * kLogSecond + fraction;
}

Nanos read_log_time(const Json& line) {
  using Unit = std::pair<const char*, Nanos>;
  for (const auto& [key, unit] :
       {Unit{"time_ns", 1}, {"time_ms", 1'000'000}, {"time", kLogSecond}}) {
    const auto time = line.find(key);
    if (time == line.end()) continue;
    if (time->is_string()) {
      if (const Nanos at = parse_timestamp(time->get<std::string>()); at >= 0) return at;
    } else if (const double at = value_of<double>(*time, key) * static_cast<double>(unit);
               at >= 0 && at <= kYear2100 * 1e9) {
      // A double cannot hold the nanoseconds of a current date, so round to microseconds.
      return time->is_number_float() ? std::llround(at / 1000) * 1000 : time->get<Nanos>() * unit;
    }
    throw FormatError(
        "\"{}\" is {:.60}; expected a time from 1970 to 2099, as in \"2025-03-01T12:00:00.250Z\" "
        "or in seconds. Use \"time_ms\" or \"time_ns\" for those units",
        key, time->dump());
  }
  throw FormatError("expected the field \"time\"");
}

std::uint32_t read_log_name(const Json& line, const char* key, history::Names& names) {
  const Json& name = required_field(line, key);
  const auto id = names.intern(name.is_number() ? name.dump() : value_of<std::string>(name, key));
  if (id == 0) throw FormatError("\"{}\" is empty; expected a name", key);
  return id;
}

struct LockLog {
  struct Entry {
    std::uint32_t lock = 0, client = 0;
    bool reads = false;
    Nanos at = 0;
    bool released = false, reentrant = false;
    std::uint32_t line = 0;
    std::int64_t token = kNoFencingToken;
    friend auto operator<=>(const Entry&, const Entry&) = default;
  };
  // A period in which a client certainly held a lock. Without a release, `end` equals `begin`.
  struct Section {
    const Entry *begin = nullptr, *end = nullptr;
  };

  // What all lines of one lock must agree on.
  struct Sharing {
    std::int64_t permits = 1;
    bool has_modes = false;
    friend bool operator==(const Sharing&, const Sharing&) = default;
  };

  ScenarioResult& result;
  Nanos skew = 0;
  history::Names clients = {}, locks = {};
  std::deque<Entry> entries = {};
  std::vector<Section> sections = {};
  std::vector<Sharing> sharing = {Sharing()};  // Indexed by lock.

  // Validates the line's "permits" and "mode". Returns true for a reader.
  bool read_sharing(const Json& json, std::uint32_t lock) {
    const Sharing own{value_of<std::int64_t>(json.value("permits", Json(1)), "permits"),
                      json.contains("mode")};
    const auto mode = own.has_modes ? value_of<std::string>(json.at("mode"), "mode") : "write";
    constexpr std::int64_t kMaxPermits = 1'000;  // Each section is compared with every open one.
    if (own.permits < 1 || own.permits > kMaxPermits) {
      throw FormatError(R"("permits" is {}; expected 1 to {})", own.permits, kMaxPermits);
    }
    if (mode != "read" && mode != "write") {
      throw FormatError(R"("mode" is "{:.60}"; expected "read" or "write")", mode);
    }
    if (own.permits > 1 && own.has_modes) {
      throw FormatError(R"("mode" conflicts with "permits"; remove one)");
    }

    if (lock == sharing.size()) sharing.push_back(own);
    if (own != sharing[lock]) {
      throw FormatError(
          R"(earlier lines of this lock have "permits": {} and {} "mode"; log them on all lines)",
          sharing[lock].permits, sharing[lock].has_modes ? "a" : "no");
    }
    return mode == "read";
  }

  void read(const Json& json, std::uint32_t line) {
    Entry entry{read_log_name(json, "lock", locks), read_log_name(json, "client", clients)};
    entry.at = read_log_time(json);
    entry.reads = read_sharing(json, entry.lock);
    const auto event = value_of<std::string>(required_field(json, "event"), "event");
    entry.line = line;
    entry.released = event == "released";
    if (!entry.released && event != "acquired") {
      throw FormatError(R"("event" is "{:.60}"; expected "acquired" or "released")", event);
    }
    if (const auto token = json.find("fencing_token"); token != json.end() && !token->is_null()) {
      entry.token = value_of<std::int64_t>(*token, "fencing_token");
      if (entry.token < 0) {
        throw FormatError("\"fencing_token\" is {}; expected 0 or more", entry.token);
      }
    }
    entries.push_back(entry);
  }

  static bool same_holder(const Entry& a, const Entry& b) {
    return a.lock == b.lock && a.client == b.client && a.reads == b.reads;
  }

  static bool is_repeat(const Entry& a, const Entry& b) {
    return same_holder(a, b) && a.at == b.at && a.released == b.released && a.token == b.token;
  }

  // Pairs each release with the client's latest open acquisition, of the same token if the release
  // has one. Other releases end an outer acquisition only if `nest` is set. Counts the pairs.
  std::size_t pair_entries(bool nest) {
    sections.clear();
    std::map<std::int64_t, std::vector<std::size_t>> open;  // By token. kNoFencingToken has all.
    std::size_t pairs = 0;
    for (std::size_t i = 0; i < entries.size(); ++i) {
      Entry& entry = entries[i];
      if (i > 0 && !same_holder(entries[i - 1], entry)) open.clear();
      auto &all = open[kNoFencingToken], &matching = open[entry.token];
      if (!nest && entry.released && i > 0 && is_repeat(entries[i - 1], entry)) all.clear();

      if (!entry.released) {
        entry.reentrant |= !all.empty() && sections[all.back()].begin->token == entry.token;
        all.push_back(sections.size());
        if (&matching != &all) matching.push_back(sections.size());
        sections.push_back({&entry, &entry});
      } else if (!matching.empty()) {
        Section& section = sections[matching.back()];
        pairs += !std::exchange(section.end, &entry)->released;
        matching.pop_back();
        if (&matching != &all && !all.empty()) all.pop_back();
        if (!nest && section.begin->at < entry.at) all.clear();
      }
    }

    // Resolve the nested sections of each holder.
    Section* outer = nullptr;
    for (Section& section : sections) {
      if (outer == nullptr || !same_holder(*outer->begin, *section.begin) ||
          outer->end->at <= section.begin->at || outer->end->token != section.end->token) {
        outer = &section;
      } else if (section.begin->at == section.end->at) {
        // The release may have come first, so the lock may have been free at this instant.
        std::swap(std::exchange(outer, &section)->end, section.end);
      } else {
        section.end = section.begin;  // The outer section covers this one.
      }
    }
    return pairs;
  }

  void add_violation(Invariant invariant, std::vector<Section> holders, std::string_view problem) {
    std::ranges::sort(holders, {}, [](Section s) { return std::pair(s.begin->at, s.begin->line); });
    const auto text = [&](const Entry& e) {
      return fmt::format(
          "{} {} {}{} (line {}{})", clients[e.client], e.released ? "released" : "acquired",
          locks[e.lock], e.reads ? " for reading" : "", e.line,
          e.token == kNoFencingToken ? "" : fmt::format(", fencing token {}", e.token));
    };
    std::vector<ExcerptStep> steps;
    std::string summary(problem);
    for (const auto& [begin, end] : holders) {
      history::GrantId grant = steps.empty() ? kEarlierGrant : kViolatingGrant + steps.size();
      if (begin == holders.back().begin) grant = kViolatingGrant;
      summary += (steps.empty() ? ": " : ", then ") + text(*begin);
      const std::string& client = clients[begin->client];
      steps.push_back({begin->at, Kind::acquire_returned, grant, client, text(*begin)});
      steps.push_back({end->at, Kind::section_left, grant, client,
                       end->released ? text(*end) : "no release is paired with this acquisition"});
    }
    add_excerpt(result, invariant, locks[holders[0].begin->lock], summary, steps);
  }

  // Two sections conflict if no clock offset up to `skew` puts one entirely before the other.
  bool overlap(Section a, Section b) const {
    return a.begin->at + skew < b.end->at && b.begin->at + skew < a.end->at;
  }

  // Returns the earliest sections that a lock should have kept apart, or none.
  std::vector<Section> find_overlap() const {
    std::vector<Section> by_start = sections;
    std::ranges::sort(by_start, {},
                      [](Section s) { return std::pair(s.begin->at, s.begin->line); });

    // The open sections of each lock, by client. Readers are kept apart, and ignore each other.
    std::map<std::pair<std::uint32_t, bool>, std::map<std::uint32_t, Section>> open;
    for (const Section& section : by_start) {
      const Entry& entry = *section.begin;
      std::vector<Section> found{section};
      for (const bool readers : {false, true}) {
        if (readers && entry.reads) continue;
        std::erase_if(open[{entry.lock, readers}], [&](const auto& other) {
          const bool is_rival = other.first != entry.client && overlap(other.second, section);
          if (is_rival && std::ssize(found) <= sharing[entry.lock].permits) {
            found.push_back(other.second);
          }
          return other.second.end->at <= entry.at + skew;
        });
      }
      if (std::ssize(found) > sharing[entry.lock].permits) return found;

      Section& own = open[{entry.lock, entry.reads}][entry.client];
      if (own.end == nullptr || own.end->at < section.end->at) own = section;
    }
    return {};
  }

  // Returns true if some lock has more clients than permits, a writer, and a section that is longer
  // than the skew.
  bool could_overlap() const {
    std::map<std::uint32_t, std::set<std::uint32_t>> users;
    std::set<std::uint32_t> written;
    for (const auto& [begin, end] : sections) {
      users[begin->lock].insert(begin->client);
      if (!begin->reads) written.insert(begin->lock);
    }
    return std::ranges::any_of(sections, [&](Section s) {
      const std::uint32_t lock = s.begin->lock;
      return s.end->at - s.begin->at > skew && written.contains(lock) &&
             std::ssize(users[lock]) > sharing[lock].permits;
    });
  }

  // Lost or repeated lines look like nesting, so a `damaged` log must also conflict without it.
  void check_exclusion(bool damaged, std::string doubt = "") {
    const std::vector<Section> holders = find_overlap();
    if (!holders.empty() && damaged) {
      doubt = fmt::format(
          "line {} starts an overlap, unless lines are lost or repeated; log \"fencing_token\" on "
          "releases, too",
          std::ranges::min(holders, {}, [](Section s) { return s.begin->at; }).begin->line);
      result.met = false;  // Even an unproven overlap needs attention.
      pair_entries(/*nest=*/false);
      return check_exclusion(/*damaged=*/false, doubt);
    }

    if (!could_overlap()) {
      const bool is_shared = std::ranges::count(sharing, Sharing()) < std::ssize(sharing);
      doubt = fmt::format("no lock has {} and a critical section longer than the skew",
                          is_shared ? "clients that exclude each other" : "two clients");
    }
    add_verdict(result, Invariant::mutual_exclusion, !holders.empty(), doubt);
    if (holders.empty()) return;
    add_violation(Invariant::mutual_exclusion, holders,
                  holders.size() == 2 ? "Two holders"
                                      : fmt::format("{} holders of {} permits", holders.size(),
                                                    holders.size() - 1));
  }

  // Visits each lock's acquisitions in token order. None may precede one with a lower token.
  void check_tokens() {
    std::erase_if(sections, [](Section s) {
      return s.begin->token == kNoFencingToken || s.begin->reentrant || s.begin->reads;
    });
    std::ranges::sort(sections, {}, [](Section s) {
      return std::tie(s.begin->lock, s.begin->token, s.begin->at);
    });
    std::string reason = "no lock has two acquisitions with a \"fencing_token\"";
    for (std::size_t i = 1, latest = 0; i < sections.size(); ++i) {
      const Entry &entry = *sections[i].begin, &previous = *sections[i - 1].begin;
      if (entry.lock != previous.lock || entry.at > sections[latest].begin->at) latest = i;
      if (entry.lock != previous.lock) continue;
      reason.clear();
      const bool duplicate = entry.token == previous.token && entry.client != previous.client;
      if (!duplicate && entry.at + skew >= sections[latest].begin->at) continue;
      add_violation(Invariant::token_order, {sections[i], sections[duplicate ? i - 1 : latest]},
                    "The fencing token did not increase");
      return add_verdict(result, Invariant::token_order, true, "");
    }
    add_verdict(result, Invariant::token_order, false, reason);
  }
};

}  // namespace

void check_lock_log(LineReader& lines, Nanos clock_skew, ScenarioResult& result) {
  LockLog log{result, clock_skew};
  for (bool more = true; more; more = lines.next()) log.read(lines.json(), lines.number);
  std::ranges::sort(log.entries);
  const std::size_t pairs = log.pair_entries(/*nest=*/true);
  result.world = history::World::log;
  result.grants = log.sections.size();
  result.description = fmt::format(
      "lock log; acquisitions: {}, never released: {}, unpaired releases: {}, clock skew: {}",
      grouped(result.grants), grouped(result.grants - pairs),
      grouped(log.entries.size() - result.grants - pairs), span(clock_skew));
  const bool repeats =
      std::ranges::adjacent_find(log.entries, LockLog::is_repeat) != log.entries.end();
  log.check_exclusion(repeats || log.entries.size() != 2 * pairs);
  log.check_tokens();
  // Ordered tokens alone do not make a log valid.
  if (result.violations.empty()) result.checked = result.invariants.front().held;
}

}  // namespace holdfast::report
