// Splits inline commands and shebang lines into arguments, like sdssplitargs in Redis.
#pragma once

#include <string_view>

#include <holdfast/redis_client.h>

namespace holdfast::sim::redis {

// Splits at whitespace, honoring quotes and escapes. Returns false if quotes are unbalanced.
bool split_words(std::string_view line, Command& words);

}  // namespace holdfast::sim::redis
