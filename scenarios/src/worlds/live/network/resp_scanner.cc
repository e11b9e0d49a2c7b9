#include "scenarios/src/worlds/live/network/resp_scanner.h"

#include <charconv>

namespace holdfast::live {

std::size_t RespScanner::scan(std::string_view bytes) {
  if (bytes.starts_with('\x16')) return kMalformed;  // A TLS handshake record has no line ending.
  while (open_ > 0) {
    if (step(bytes)) continue;
    return malformed_ ? kMalformed : 0;
  }
  const std::size_t length = position_;
  *this = RespScanner();
  return length;
}

// Consumes one value or aggregate header. Returns false if the input is incomplete or malformed.
bool RespScanner::step(std::string_view bytes) {
  const auto line_end = bytes.find("\r\n", position_);
  if (line_end == std::string_view::npos) return false;
  const std::string_view line = bytes.substr(position_, line_end - position_);
  const std::size_t after_line = line_end + 2;

  // Strings have a length in bytes, and aggregates have a count of elements.
  const char type = line.empty() ? '\0' : line.front();
  const bool sized = type == '$' || type == '=' || type == '!';
  const bool nested = type == '*' || type == '~' || type == '>' || type == '%';
  if (!sized && !nested) {  // A status, error, integer or inline command.
    position_ = after_line;
    --open_;
    return true;
  }

  // A count of -1 is a null, which has no content.
  std::int64_t count = 0;
  const auto parsed = std::from_chars(line.data() + 1, line.data() + line.size(), count);
  if (parsed.ec != std::errc() || parsed.ptr != line.data() + line.size() || count < -1) {
    malformed_ = true;
    return false;
  }
  const auto size = static_cast<std::uint64_t>(count < 0 ? 0 : count);

  if (sized) {
    const std::size_t end = after_line + (count < 0 ? 0 : size + 2);
    if (bytes.size() < end) return false;
    position_ = end;
    --open_;
  } else {
    position_ = after_line;
    // The aggregate is replaced by its elements. A map has two for each entry.
    open_ += (type == '%' ? 2 * size : size) - 1;
  }
  return true;
}

}  // namespace holdfast::live
