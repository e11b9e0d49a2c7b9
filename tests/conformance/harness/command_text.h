// Parses and formats commands in redis-cli syntax: plain, "escaped \r\n \x00" or 'literal'.
#pragma once

#include <string_view>

#include <holdfast/redis_client.h>

namespace holdfast::conformance {

Command parse_command(std::string_view line);
// Returns the length of the command's RESP encoding, in bytes.
std::size_t wire_length(const Command& command);
std::string wire_text(const Command& command);
// Formats a command so that parse_command() can read it back.
std::string format_command(const Command& command);

}  // namespace holdfast::conformance
