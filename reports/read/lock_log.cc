// Checks the "acquired" and "released" lines that a service logs. scenarios/docs/check.md has the
// rules.
#include <fmt/chrono.h>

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

using check::Check;
using history::Kind;
using history::Nanos;

constexpr std::int64_t kNoFencingToken = -1;
constexpr Nanos kLogSecond = 1'000'000'000, kYear2001 = 978'307'200, kYear2100 = 4'102'444'800;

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

// Formats a time of the log. One before 2001 cannot be a date, and counts from some other start.
std::string time_of_day(Nanos at) {
  if (at / kLogSecond < kYear2001) return seconds(at);
  return fmt::format("{:%F %T}.{:03} UTC", fmt::gmtime(at / kLogSecond),
                     at % kLogSecond / 1'000'000);
}

// `own_key` is the log's name for "time".
Nanos read_log_time(const Json& line, const char* own_key) {
  using Unit = std::pair<const char*, Nanos>;
  for (auto [key, unit] : {Unit{"time_ns", 1}, {"time_ms", 1'000'000}, {own_key, kLogSecond}}) {
    const auto time = line.find(key);
    if (time == line.end()) continue;
    if (time->is_string()) {
      if (const Nanos at = parse_timestamp(time->get<std::string>()); at >= 0) return at;
    } else {
      // As a number of seconds, a date in milliseconds would be thousands of years away.
      const auto number = value_of<double>(*time, key);
      if (unit == kLogSecond && number >= kYear2001 * 1e3) unit = 1'000'000;
      // A double cannot hold the nanoseconds of a current date, so round to microseconds.
      if (const double at = number * static_cast<double>(unit); at >= 0 && at <= kYear2100 * 1e9) {
        return time->is_number_float() ? std::llround(at / 1000) * 1000 : time->get<Nanos>() * unit;
      }
    }
    throw FormatError(
        "\"{}\" is {:.60}; expected a time from 1970 to 2099, as in \"2025-03-01T12:00:00.250Z\" "
        "or in seconds. Use \"time_ms\" or \"time_ns\" for those units",
        key, time->dump());
  }
  throw FormatError("expected the field \"{}\"", own_key);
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
  // The sections that a lock should have kept apart. The first is the one that began last.
  using Overlap = std::vector<Section>;

  ScenarioResult& result;
  const LogOptions& options;
  Nanos skew = options.clock_skew.value_or(0);
  // Lines are numbered across all files. This maps the number before a file's first line to the
  // file's name.
  std::map<std::uint32_t, std::string> files = {};
  history::Names clients = {}, locks = {};
  std::deque<Entry> entries = {};
  std::vector<Section> sections = {};
  std::map<std::uint32_t, Sharing> sharing = {};    // By lock.
  std::set<std::uint32_t> inconsistent_locks = {};  // Locks whose lines disagree on their Sharing.

  std::uint64_t unrelated_lines = 0, unusable_lines = 0;
  std::uint32_t first_unusable = 0;  // The number of the first unusable line, and its problem.
  std::string first_problem = {};
  // The numbers of the unusable lines, by the client that they name. 0 stands for an unknown one.
  std::map<std::uint32_t, std::vector<std::uint32_t>> lost_events = {};

  const char* field(const char* usual_name) const {
    const auto own = options.fields.find(usual_name);
    return own == options.fields.end() ? usual_name : own->second.c_str();
  }

  // Returns "line 3", or "line 3 of b.log" if there are several files.
  std::string where(std::uint32_t line) const {
    if (options.more.empty()) return fmt::format("line {}", line);
    const auto& [start, name] = *std::prev(files.lower_bound(line));
    return fmt::format("line {} of {}", line - start, name);
  }

  // Reads all files. `lines` is at the first line of the first.
  void read_files(LineReader& lines) {
    files[0] = options.first_name;
    for (bool more = true; more; more = lines.next()) read_line(lines.text, lines.number);

    std::uint32_t start = lines.number;
    for (const auto& [name, file] : options.more) {
      files[start] = name;
      LineReader own{*file};
      while (own.next()) read_line(own.text, start + own.number);
      start += own.number;
    }
  }

  // Validates the line's "permits" and "mode". Returns true for a reader.
  bool read_sharing(const Json& json, std::uint32_t lock) {
    Sharing own{.has_modes = json.contains("mode")};
    read_field(json, "permits", own.permits);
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

    const Sharing& earlier = sharing.try_emplace(lock, own).first->second;
    if (own != earlier) {
      inconsistent_locks.insert(lock);
      throw FormatError(
          R"(earlier lines of this lock have "permits": {} and {} "mode"; log them on all lines)",
          earlier.permits, earlier.has_modes ? "a" : "no");
    }
    return mode == "read";
  }

  // Reads the JSON object at the end of a line, after any prefix that a log collector has added.
  void read_line(std::string_view text, std::uint32_t line) {
    constexpr int kMaxBracesInPrefix = 8;  // Each costs a pass over the line.
    Json json(Json::value_t::discarded);
    std::size_t start = text.find('{');
    for (int i = 0; i <= kMaxBracesInPrefix && start != text.npos; ++i) {
      json = Json::parse(text.substr(start), nullptr, /*allow_exceptions=*/false);
      if (json.is_object()) break;
      start = text.find('{', start + 1);
    }

    // The prefix, or a line without an object, may be what remains of another event.
    const std::string_view rest = json.is_object() ? text.substr(0, start) : text;
    const auto has = [&](const char* part) { return rest.find(part) != rest.npos; };
    const bool is_damaged = has("{\"") || has("\"acquired\"") || has("\"released\"");
    if (is_damaged) skip_unusable(rest, line, "the JSON object is incomplete");

    const auto event = json.find(field("event"));
    if (event == json.end() || (*event != "acquired" && *event != "released")) {
      unrelated_lines += is_damaged ? 0 : 1;
      return;
    }
    try {
      read_event(json, *event == "released", line);
    } catch (const FormatError& bad) {
      skip_unusable(text.substr(start), line, bad.what());
    }
  }

  // Records whose events an unusable line may hide. There can be several, because a writer that
  // crashes in mid-line appends its next line to the fragment.
  void skip_unusable(std::string_view text, std::uint32_t line, const char* problem) {
    if (unusable_lines++ == 0) std::tie(first_unusable, first_problem) = std::pair(line, problem);

    constexpr std::size_t kLongestName = 1'000;
    const std::string key = fmt::format(R"("{}")", field("client"));
    if (text.find(key) == text.npos) lost_events[0].push_back(line);
    for (std::size_t at = 0; (at = text.find(key, at)) != text.npos;) {
      at = std::min(text.find_first_not_of(": ", at + key.size()), text.size());
      std::string_view value = text.substr(at, kLongestName);
      value = value.substr(0, value.find_first_of(",}{"));
      const Json name = Json::parse(value, nullptr, /*allow_exceptions=*/false);
      // The digits of a number may be cut off.
      lost_events[name.is_string() ? clients.intern(name.get<std::string>()) : 0].push_back(line);
    }
  }

  void read_event(const Json& json, bool released, std::uint32_t line) {
    Entry entry{read_log_name(json, field("lock"), locks),
                read_log_name(json, field("client"), clients)};
    entry.at = read_log_time(json, field("time"));
    entry.reads = read_sharing(json, entry.lock);
    entry.line = line;
    entry.released = released;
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

  void add_violation(Check check, std::vector<Section> holders, std::string_view problem) {
    std::ranges::sort(holders, {}, [](Section s) { return std::pair(s.begin->at, s.begin->line); });
    const auto text = [&](const Entry& e) {
      return fmt::format(
          "{} {} {}{} at {} ({}{})", clients[e.client], e.released ? "released" : "acquired",
          locks[e.lock], e.reads ? " for reading" : "", time_of_day(e.at), where(e.line),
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
    const std::uint32_t lock = holders[0].begin->lock;
    add_excerpt(result, check, locks[lock], summary, steps);
    result.violations.back().history.setup.locks.front().permits =
        static_cast<std::uint32_t>(sharing.at(lock).permits);
  }

  // Two sections conflict if no clock offset up to `skew` puts one entirely before the other.
  bool overlap(Section a, Section b) const {
    return a.begin->at + skew < b.end->at && b.begin->at + skew < a.end->at;
  }

  // Returns an overlap for each acquisition of a lock that was not free, earliest first.
  std::vector<Overlap> find_overlaps() const {
    std::vector<Section> by_start = sections;
    std::ranges::sort(by_start, {},
                      [](Section s) { return std::pair(s.begin->at, s.begin->line); });

    // The open sections of each lock, by client. Readers are kept apart, and ignore each other.
    std::map<std::pair<std::uint32_t, bool>, std::map<std::uint32_t, Section>> open;
    std::set<const Entry*> reported;
    std::vector<Overlap> overlaps;
    for (const Section& section : by_start) {
      const Entry& entry = *section.begin;
      Overlap found{section};
      const auto is_too_many = [&] { return std::ssize(found) > sharing.at(entry.lock).permits; };
      for (const bool readers : {false, true}) {
        if (readers && entry.reads) continue;
        auto& others = open[{entry.lock, readers}];
        for (auto other = others.begin(); other != others.end() && !is_too_many();) {
          if (other->first != entry.client && overlap(other->second, section)) {
            found.push_back(other->second);
          }
          other = other->second.end->at <= entry.at + skew ? others.erase(other) : std::next(other);
        }
      }
      // A holder that enters again adds no overlap.
      Section& own = open[{entry.lock, entry.reads}][entry.client];
      const bool is_nested =
          own.end != nullptr && own.end->at > entry.at && reported.contains(own.begin);
      if (is_too_many() && !is_nested) {
        overlaps.push_back(found);
        reported.insert(section.begin);
      }
      if (own.end == nullptr || own.end->at < section.end->at) own = section;
    }
    return overlaps;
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
             std::ssize(users[lock]) > sharing.at(lock).permits;
    });
  }

  // Reduces a section to its first instant if unusable lines inside it could hide that it is really
  // two. A token on its release rules that out. One line of its client suffices, because a crash
  // may have prevented the release. Lines of unknown clients must account for both events.
  void shorten_interrupted_sections() {
    for (Section& section : sections) {
      const auto lost_inside = [&](std::uint32_t client) {
        const std::vector<std::uint32_t>& lines = lost_events[client];
        const auto [first, last] = std::minmax(section.begin->line, section.end->line);
        return std::ranges::upper_bound(lines, last) - std::ranges::lower_bound(lines, first);
      };
      const bool may_be_two = lost_inside(section.begin->client) >= 1 || lost_inside(0) >= 2;
      if (may_be_two && section.end->token == kNoFencingToken) section.end = section.begin;
    }
  }

  std::string overlap_text(const Overlap& holders) const {
    const Entry& entry = *holders.front().begin;
    std::vector<std::string> others;
    Nanos first_release = INT64_MAX;
    for (const auto& [begin, end] : holders) {
      if (begin != &entry) {
        others.push_back(fmt::format("{} ({})", clients[begin->client], where(begin->line)));
      }
      first_release = std::min(first_release, end->at);
    }
    return fmt::format(
        "  {}  {} ({}) acquired it{} while {} held it{}", time_of_day(entry.at),
        clients[entry.client], where(entry.line), entry.reads ? " for reading" : "", listed(others),
        first_release > entry.at ? "; overlap " + span(first_release - entry.at) : "");
  }

  // Counts the overlaps in the verdict, and lists them by lock.
  void list_overlaps(const std::vector<Overlap>& overlaps) {
    std::map<std::string_view, std::vector<const Overlap*>> by_lock;
    for (const Overlap& one : overlaps) by_lock[locks[one.front().begin->lock]].push_back(&one);
    result.verdict_text =
        counted(overlaps.size(), "overlap") + " on " + counted(by_lock.size(), "lock");
    for (const auto& [lock, own] : by_lock) {
      result.listing.push_back(fmt::format("{}: {}", lock, counted(own.size(), "overlap")));
      for (const Overlap* one : own) result.listing.push_back(overlap_text(*one));
    }
  }

  // Returns the overlaps that remain without nesting and without interrupted sections. Sets `doubt`
  // if some do not.
  std::vector<Overlap> proven_overlaps(std::size_t pairs, std::string& doubt) {
    std::vector<Overlap> apparent = find_overlaps();
    // Lost or repeated lines can look like nested acquisitions, so a damaged log needs a second
    // pass.
    const bool is_damaged = entries.size() != 2 * pairs || unusable_lines > 0 ||
                            std::ranges::adjacent_find(entries, is_repeat) != entries.end();
    if (apparent.empty() || !is_damaged) return apparent;

    pair_entries(/*nest=*/false);
    shorten_interrupted_sections();
    std::vector<Overlap> proven = find_overlaps();
    std::set<const Entry*> starts;
    for (const Overlap& one : proven) starts.insert(one.front().begin);
    const auto is_unproven = [&](const Overlap& one) {
      return !starts.contains(one.front().begin);
    };
    const auto first = std::ranges::find_if(apparent, is_unproven);
    if (first == apparent.end()) return proven;

    doubt = fmt::format(
        R"(lost or repeated lines may explain {}, the first at {}; )"
        R"(log "fencing_token" on releases, too)",
        counted(static_cast<std::uint64_t>(std::ranges::count_if(apparent, is_unproven)),
                "apparent overlap"),
        where(first->front().begin->line));
    result.met = false;  // Even an unproven overlap needs attention.
    return proven;
  }

  void check_exclusion(std::size_t pairs) {
    std::string doubt;
    const std::vector<Overlap> overlaps = proven_overlaps(pairs, doubt);
    if (!inconsistent_locks.empty()) {
      doubt = fmt::format(R"(the lines of {} disagree on "permits" or "mode"{})",
                          locks[*inconsistent_locks.begin()], doubt.empty() ? "" : "; " + doubt);
      result.met = false;
    }
    if (doubt.empty() && overlaps.empty() && !could_overlap()) {
      const bool is_shared =
          std::ranges::any_of(sharing, [](const auto& one) { return one.second != Sharing(); });
      doubt = fmt::format("no lock has {} and a critical section longer than the skew",
                          is_shared ? "clients that exclude each other" : "two clients");
    }
    add_verdict(result, Check::mutual_exclusion, !overlaps.empty(), doubt);
    if (overlaps.empty()) return;

    list_overlaps(overlaps);
    if (!doubt.empty()) result.listing.push_back("Not counted: " + doubt + ".");
    const Overlap& holders = overlaps.front();
    add_violation(Check::mutual_exclusion, holders,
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
      add_violation(Check::token_order, {sections[i], sections[duplicate ? i - 1 : latest]},
                    "The fencing token did not increase");
      return add_verdict(result, Check::token_order, true, "");
    }
    add_verdict(result, Check::token_order, false, reason);
  }
};

}  // namespace

void check_lock_log(LineReader& lines, const LogOptions& options, ScenarioResult& result) {
  LockLog log{result, options};
  log.read_files(lines);
  log.unusable_lines += std::erase_if(log.entries, [&](const LockLog::Entry& entry) {
    return log.inconsistent_locks.contains(entry.lock);
  });
  if (log.entries.empty()) {
    lines.number = log.first_unusable <= lines.number ? log.first_unusable : 0;
    throw FormatError(
        "no line is usable: {}; if your fields have other names, see holdfast check --help",
        log.first_problem.empty()
            ? R"(expected JSON lines with "event": "acquired" or "released", or a Jepsen history)"
            : log.first_problem);
  }

  std::ranges::sort(log.entries);
  const std::size_t pairs = log.pair_entries(/*nest=*/true);
  result.world = history::World::log;
  result.grants = log.sections.size();
  result.description = fmt::format(
      "lock log; acquisitions: {}, never released: {}, unpaired releases: {}, clock skew: {}",
      grouped(result.grants), grouped(result.grants - pairs),
      grouped(log.entries.size() - result.grants - pairs), span(log.skew));
  if (log.unrelated_lines + log.unusable_lines > 0) {
    result.description += fmt::format(", skipped lines: {} unrelated and {} unusable",
                                      grouped(log.unrelated_lines), grouped(log.unusable_lines));
  }
  if (log.unusable_lines > 0) {
    result.listing.push_back(fmt::format("{} is the first unusable one: {}.",
                                         capitalized(log.where(log.first_unusable)),
                                         log.first_problem));
  }

  log.check_exclusion(pairs);
  log.check_tokens();
  // Without a violation, the log counts as checked only if mutual exclusion was checked. Fencing
  // tokens in the right order are not enough.
  if (result.violations.empty()) result.checked = result.checks.front().held;
}

}  // namespace holdfast::report
