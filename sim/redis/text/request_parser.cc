#include "sim/redis/text/request_parser.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "sim/redis/text/integer_text.h"
#include "sim/redis/text/split_words.h"

namespace holdfast::sim::redis {
namespace {

constexpr std::size_t kNotFound = std::string_view::npos;
constexpr std::size_t kMaxIdleInputCapacity = std::size_t{16} << 10;

// Redis's limits for a client that has not authenticated.
constexpr std::int64_t kMaxUnauthenticatedArguments = 10;
constexpr std::int64_t kMaxUnauthenticatedBulkLength = 16'384;

}  // namespace

RequestParser::Result RequestParser::next(Command& command, const ClientLimits& limits) {
  if (!error_.empty()) return Result::malformed;

  // Find the start of a request. An inline request is complete after its one line.
  while (remaining_arguments_ == 0) {
    if (position_ == buffer_.size()) return stop(Step::need_more, limits);
    const Step step = buffer_[position_] == '*' ? read_count(limits) : read_inline();
    if (step != Step::done) return stop(step, limits);
    if (remaining_arguments_ == 0 && !command_.empty()) {
      command = std::move(command_);
      return Result::command;
    }
  }

  // Read the arguments of a multibulk request, possibly continuing an earlier call.
  for (; remaining_arguments_ > 0; --remaining_arguments_) {
    const Step step = read_bulk(limits);
    if (step != Step::done) return stop(step, limits);
  }
  command_bytes_ = 0;
  command = std::move(command_);
  return Result::command;
}

// Ends a call of next() that has no request to return. Frees the parsed input, and enforces the
// limit on what remains.
RequestParser::Result RequestParser::stop(Step step, const ClientLimits& limits) {
  if (step == Step::malformed) return Result::malformed;
  compact();
  const std::size_t buffered = buffer_.size() + command_bytes_;
  if (buffered > static_cast<std::size_t>(limits.max_query_buffer)) return Result::too_large;
  return Result::need_more;
}

void RequestParser::compact() {
  if (position_ == buffer_.size()) {
    buffer_.clear();
    if (buffer_.capacity() > kMaxIdleInputCapacity) buffer_ = std::string();
  } else {
    buffer_.erase(0, position_);
  }
  position_ = 0;
}

// Redis searches with strchr(), so it misses a line end that follows a NUL byte.
std::size_t RequestParser::find_line_end(char end) const {
  const std::size_t found = buffer_.find(end, position_);
  if (found == kNotFound) return kNotFound;
  const std::string_view line = std::string_view(buffer_).substr(position_, found - position_);
  return line.find('\0') == kNotFound ? found : kNotFound;
}

RequestParser::Step RequestParser::malformed(std::string_view reason) {
  error_ = "ERR Protocol error: ";
  error_.append(reason);
  return Step::malformed;
}

// Describes a line with a length: its first byte, its valid range, and the texts of its errors.
struct RequestParser::Number {
  char type;
  std::int64_t least, largest;
  std::string_view too_long, invalid;
};

// Parses a line such as "*3\r\n". Like Redis, it skips the byte after CR without checking it.
RequestParser::Step RequestParser::read_number(const Number& what, std::int64_t& value) {
  const std::size_t end = find_line_end('\r');
  if (end == kNotFound) {
    const bool too_long = buffer_.size() - position_ > kMaxLineLength;
    return too_long ? malformed(what.too_long) : Step::need_more;
  }
  if (end + 2 > buffer_.size()) return Step::need_more;

  const char type = buffer_[position_];
  if (type != what.type) {
    const char shown = type == '\r' || type == '\n' ? ' ' : type;
    return malformed(std::string("expected '") + what.type + "', got '" + shown + "'");
  }

  const auto number = std::string_view(buffer_).substr(position_ + 1, end - position_ - 1);
  const auto parsed = parse_integer(number);
  if (!parsed || *parsed < what.least || *parsed > what.largest) return malformed(what.invalid);
  value = *parsed;
  position_ = end + 2;
  return Step::done;
}

// Parses the "*3" line that starts a multibulk request. A count of zero or less is an empty
// request.
RequestParser::Step RequestParser::read_count(const ClientLimits& limits) {
  static constexpr Number kCount{'*', std::numeric_limits<std::int64_t>::min(),
                                 std::numeric_limits<std::int32_t>::max(),
                                 "too big mbulk count string", "invalid multibulk length"};
  std::int64_t count = 0;
  const Step step = read_number(kCount, count);
  if (step != Step::done || count <= 0) return step;

  if (limits.unauthenticated && count > kMaxUnauthenticatedArguments) {
    return malformed("unauthenticated multibulk length");
  }
  remaining_arguments_ = count;
  reserved_size_ = 0;
  return step;
}

// Parses one "$5\r\nhello\r\n" argument and appends it to the command. Remembers the length if the
// data has not arrived yet.
RequestParser::Step RequestParser::read_bulk(const ClientLimits& limits) {
  if (bulk_length_ < 0) {
    const Number length{'$', 0, limits.max_bulk_length, "too big bulk count string",
                        "invalid bulk length"};
    const Step step = read_number(length, bulk_length_);
    if (step != Step::done) return step;
    if (limits.unauthenticated && bulk_length_ > kMaxUnauthenticatedBulkLength) {
      return malformed("unauthenticated bulk length");
    }
    constexpr std::int64_t kLimit = std::numeric_limits<std::int64_t>::max() - 2;
    reserved_size_ = std::max(reserved_size_, std::min(bulk_length_, kLimit) + 2);
  }

  // Wait for the data and its CRLF.
  const auto length = static_cast<std::size_t>(bulk_length_);
  const std::size_t available = buffer_.size() - position_;
  if (available < 2 || available - 2 < length) return Step::need_more;
  command_.add(std::string_view(buffer_).substr(position_, length));
  command_bytes_ += length;
  position_ += length + 2;
  bulk_length_ = -1;
  return Step::done;
}

// Parses a request that is one line of words, as typed into telnet.
RequestParser::Step RequestParser::read_inline() {
  const std::size_t end = find_line_end('\n');
  if (end == kNotFound) {
    const bool too_long = buffer_.size() - position_ > kMaxLineLength;
    return too_long ? malformed("too big inline request") : Step::need_more;
  }

  std::string_view line = std::string_view(buffer_).substr(position_, end - position_);
  if (line.ends_with('\r')) line.remove_suffix(1);
  if (!split_words(line, command_)) return malformed("unbalanced quotes in request");
  position_ = end + 1;
  reserved_size_ = 0;
  return Step::done;
}

}  // namespace holdfast::sim::redis
