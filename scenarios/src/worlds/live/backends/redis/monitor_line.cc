// Parses MONITOR output. Redis quotes and escapes the arguments with sdscatrepr().
#include <charconv>
#include <system_error>

#include "scenarios/src/worlds/live/backends/redis/monitor.h"

namespace holdfast::live {
namespace {

// Consumes tokens from the front of a line.
class Reader {
 public:
  explicit Reader(std::string_view text) : text_(text) {}

  bool at_end() const { return text_.empty(); }
  bool take(char wanted) {
    if (text_.empty() || text_.front() != wanted) return false;
    text_.remove_prefix(1);
    return true;
  }
  std::optional<std::int64_t> number() {
    std::int64_t value = 0;
    const auto parsed = std::from_chars(text_.data(), text_.data() + text_.size(), value);
    if (parsed.ec != std::errc()) return std::nullopt;
    text_.remove_prefix(static_cast<std::size_t>(parsed.ptr - text_.data()));
    return value;
  }
  // Reads the client address up to "] ". A Unix socket path may itself contain ']'.
  std::optional<std::string> client() {
    const auto end = text_.find("] ");
    if (end == std::string_view::npos) return std::nullopt;
    std::string result(text_.substr(0, end));
    text_.remove_prefix(end + 2);
    return result;
  }

  // Reads a string in double quotes and decodes its escapes. Returns nothing if it is malformed.
  std::optional<std::string> quoted() {
    if (!take('"')) return std::nullopt;

    std::string result;
    while (!text_.empty()) {
      const char c = text_.front();
      text_.remove_prefix(1);
      if (c == '"') return result;
      if (c != '\\') {
        result.push_back(c);
      } else if (const auto escaped = after_backslash()) {
        result.push_back(*escaped);
      } else {
        return std::nullopt;
      }
    }
    return std::nullopt;
  }

 private:
  // Decodes the rest of an escape sequence, such as the "n" of "\n" or the "x1f" of "\x1f".
  std::optional<char> after_backslash() {
    if (text_.empty()) return std::nullopt;
    const char c = text_.front();
    text_.remove_prefix(1);
    if (c == 'x') return hexadecimal();
    constexpr std::string_view kLetters = "nrtab";
    constexpr std::string_view kControls = "\n\r\t\a\b";
    const auto index = kLetters.find(c);
    return index == kLetters.npos ? c : kControls[index];  // `c` may be a backslash or a quote.
  }

  // Decodes exactly two hexadecimal digits.
  std::optional<char> hexadecimal() {
    unsigned value = 0;
    if (text_.size() < 2) return std::nullopt;
    const char* const begin = text_.data();
    const char* const end = begin + 2;
    const auto parsed = std::from_chars(begin, end, value, 16);
    if (parsed.ec != std::errc() || parsed.ptr != end) return std::nullopt;
    text_.remove_prefix(2);
    return static_cast<char>(static_cast<unsigned char>(value));
  }

  std::string_view text_;
};

}  // namespace

std::optional<MonitorLine> parse_monitor_line(std::string_view line) {
  Reader reader(line);
  MonitorLine result;

  // Parse the header: `SECONDS.MICROSECONDS [DATABASE CLIENT] `.
  const auto seconds = reader.number();
  if (!seconds || !reader.take('.')) return std::nullopt;
  const auto microseconds = reader.number();
  if (!microseconds || !reader.take(' ') || !reader.take('[')) return std::nullopt;
  const auto database = reader.number();
  if (!database || !reader.take(' ')) return std::nullopt;
  auto client = reader.client();
  if (!client) return std::nullopt;

  result.server_time =
      WallInstant(std::chrono::seconds(*seconds) + std::chrono::microseconds(*microseconds));
  result.database = static_cast<int>(*database);
  result.client = *std::move(client);

  do {
    auto argument = reader.quoted();
    if (!argument) return std::nullopt;
    result.arguments.push_back(*std::move(argument));
  } while (reader.take(' '));
  if (!reader.at_end()) return std::nullopt;
  return result;
}

bool strip_key_prefix(std::string& word, std::string_view prefix) {
  const std::size_t at = word.find(prefix);
  if (at != std::string::npos) word.erase(at, prefix.size());
  return at != std::string::npos;
}

bool strip_key_prefix(MonitorLine& line, std::string_view prefix) {
  bool found = false;
  for (std::string& argument : line.arguments) found = strip_key_prefix(argument, prefix) || found;
  return found;
}

}  // namespace holdfast::live
