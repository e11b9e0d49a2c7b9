// A libFuzzer target for the request parser. Splitting the input into chunks must not change the
// parsed commands or the error.
#include <string>
#include <string_view>
#include <vector>

#include <holdfast/detail/assert.h>

#include "sim/redis/text/request_parser.h"

namespace holdfast::fuzz {
namespace {

struct Parsed {
  std::vector<Command> commands = {};
  std::string error = {};
  bool operator==(const Parsed& other) const {
    return error == other.error && commands == other.commands;
  }
};

Parsed parse(std::string_view bytes, std::size_t piece) {
  sim::redis::RequestParser parser;
  Parsed parsed;
  for (std::size_t at = 0; at < bytes.size(); at += piece) {
    parser.append(bytes.substr(at, piece));
    for (auto result = sim::redis::RequestParser::Result::command;
         result == sim::redis::RequestParser::Result::command;) {
      Command command;
      result = parser.next(command);
      if (result == sim::redis::RequestParser::Result::command)
        parsed.commands.push_back(std::move(command));
    }
    if (!parser.error().empty()) break;
  }
  parsed.error = parser.error();
  return parsed;
}

}  // namespace
}  // namespace holdfast::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using holdfast::fuzz::parse;
  if (size < 2) return 0;
  const std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  const auto whole = parse(bytes, bytes.size());
  HOLDFAST_CHECK(parse(bytes, 1 + data[0] % 16U) == whole);
  for (const auto& command : whole.commands) {
    HOLDFAST_CHECK(!command.empty());
  }
  return 0;
}
