#include "sim/redis/commands/scan.h"

#include <cerrno>
#include <cstdlib>
#include <string>

#include "sim/redis/text/glob.h"
#include "sim/redis/text/letter_case.h"

namespace holdfast::sim::redis {

bool ScanOptions::matches(std::string_view name) const { return matches_glob(pattern, name); }

std::uint64_t read_cursor(std::string_view argument) {
  const std::string text(argument);
  const bool blank = !text.empty() && ((text[0] >= '\t' && text[0] <= '\r') || text[0] == ' ');
  char* end = nullptr;
  errno = 0;
  const std::uint64_t cursor = std::strtoull(text.c_str(), &end, 10);
  if (!blank && *end == '\0' && errno != ERANGE) return cursor;
  throw CommandError("ERR invalid cursor");
}

void read_scan_options(Execution& run, std::size_t first, bool is_keys, ScanOptions& options) {
  for (std::size_t i = first; i < run.size(); i += 2) {
    if (i + 1 == run.size()) throw CommandError(kSyntaxError);
    if (equals_lowercase(run[i], "count")) {
      options.count = run.integer(i + 1);
      if (options.count < 1) throw CommandError(kSyntaxError);
    } else if (equals_lowercase(run[i], "match")) {
      options.pattern = run[i + 1];
    } else if (is_keys && equals_lowercase(run[i], "type")) {
      options.type = run[i + 1];
    } else {
      throw CommandError(kSyntaxError);
    }
  }
}

Reply& begin_scan_reply(Execution& run) {
  run.array();
  run.element("0");
  run.reply.elements.push_back(Reply::array({}));
  return run.reply.elements.back();
}

void set_next_cursor(Execution& run, std::uint64_t cursor) {
  run.reply.elements.front().text = std::to_string(cursor);
}

}  // namespace holdfast::sim::redis
