// RespScanner finds the message boundaries in a RESP stream without decoding the messages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace holdfast::live {

class RespScanner {
 public:
  static constexpr std::size_t kMalformed = static_cast<std::size_t>(-1);

  // Returns the length of the message at the start of `bytes`, 0 if it is incomplete, or
  // kMalformed. After 0, call again with more bytes appended; scanning resumes where it stopped.
  std::size_t scan(std::string_view bytes);

 private:
  std::size_t position_ = 0;
  std::uint64_t open_ = 1;  // Values still needed to complete the message.
};

}  // namespace holdfast::live
