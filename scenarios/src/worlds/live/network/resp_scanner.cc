#include "scenarios/src/worlds/live/network/resp_scanner.h"

#include <utility>

#include "scenarios/src/model/text/duration.h"

namespace holdfast::live {

std::size_t RespScanner::scan(std::string_view bytes) {
  if (bytes.starts_with('\x16')) return kMalformed;  // A TLS handshake record has no line ending.

  // Each iteration consumes one value, or the header of an aggregate.
  for (; open_ > 0; --open_) {
    const auto line_end = bytes.find("\r\n", position_);
    if (line_end == std::string_view::npos) return 0;
    const std::string_view line = bytes.substr(position_, line_end - position_);
    std::size_t end = line_end + 2;

    // Strings have a length in bytes, and aggregates have a count of elements. -1 is a null. A
    // status, error, integer or inline command ends with its line.
    const char type = bytes[position_];
    const bool sized = type == '$' || type == '=' || type == '!';
    const bool nested = type == '*' || type == '~' || type == '>' || type == '%';
    if (sized || nested) {
      const auto count = model::parse_number<std::int64_t>(line.substr(1));
      if (!count || *count < -1) return kMalformed;
      const auto size = static_cast<std::uint64_t>(*count < 0 ? 0 : *count);
      if (sized && *count >= 0) end += size + 2;
      if (nested) open_ += type == '%' ? 2 * size : size;  // A map has two for each entry.
    }
    if (bytes.size() < end) return 0;
    position_ = end;
  }
  return std::exchange(*this, {}).position_;
}

}  // namespace holdfast::live
