#include "scenarios/src/traffic/secrets.h"

#include <fnmatch.h>
#include <re2/re2.h>
#include <unistd.h>

#include <boost/algorithm/string/replace.hpp>
#include <cstdlib>
#include <sstream>
#include <vector>

#include "sim/core/message_log.h"

namespace holdfast::traffic {
namespace {

std::vector<std::string> passed_values() {
  constexpr std::size_t kShortestSecret = 6;  // Values such as "1" and "false" occur everywhere.
  constexpr std::size_t kShownEnd = 8;        // As in sim::message_text().
  std::vector<std::string> values;
  const char* const passed = std::getenv("HOLDFAST_PASS_ENV");  // NOLINT(concurrency-mt-unsafe)
  std::istringstream patterns(passed == nullptr ? "" : passed);
  for (std::string pattern; std::getline(patterns, pattern, ',');) {
    for (char** entry = environ; *entry != nullptr; ++entry) {
      std::istringstream variable(*entry);
      std::string name;
      std::getline(variable, name, '=');
      if (fnmatch(pattern.c_str(), name.c_str(), 0) != 0) continue;

      // Output is masked line by line, and the log of messages has only the ends of a long value.
      for (std::string line; std::getline(variable, line);) {
        if (line.size() < kShortestSecret) continue;
        values.insert(values.end(), {line, sim::message_text(Reply::bulk(line))});
        if (line.size() <= kShownEnd) continue;
        values.insert(values.end(), {line.substr(0, kShownEnd) + "...",
                                     "..." + line.substr(line.size() - kShownEnd)});
      }
    }
  }
  return values;
}

}  // namespace

std::string masked(std::string text) {
  static const std::vector<std::string> secrets = passed_values();
  static const RE2 in_url(R"((://[^\s:/@]*:)[^\s/@]+@)");
  static const RE2 in_sql(R"((?i)((?:password|identified by)[ =(]*)'[^']*')");

  // Different texts must stay different, because they may be keys or the ids of jobs.
  for (std::size_t i = 0; i < secrets.size(); ++i) {
    boost::replace_all(text, secrets[i], "***" + std::to_string(i) + "***");
  }
  RE2::GlobalReplace(&text, in_url, R"(\1***@)");
  RE2::GlobalReplace(&text, in_sql, R"(\1'***')");
  return text;
}

}  // namespace holdfast::traffic
