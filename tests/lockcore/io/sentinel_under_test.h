// Runs a real Redis Sentinel for one test.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "tests/lockcore/io/live_server.h"

namespace holdfast::test {

// Monitors the server on port `master` under the name "mymaster".
class SentinelUnderTest : public RedisUnderTest {
 public:
  SentinelUnderTest(std::uint16_t master, int quorum, const std::string& config = {})
      : RedisUnderTest({"--sentinel"}, "sentinel monitor mymaster 127.0.0.1 " +
                                           std::to_string(master) + " " + std::to_string(quorum) +
                                           "\nsentinel down-after-milliseconds mymaster 500\n" +
                                           config) {}
  // Returns one field of the reply to SENTINEL MASTER.
  std::string master_field(const std::string& field) const {
    const Reply fields = query(*this, {"SENTINEL", "MASTER", "mymaster"});
    for (std::size_t at = 0; at + 1 < fields.elements.size(); at += 2) {
      if (fields.elements[at].text == field) return fields.elements[at + 1].text;
    }
    return {};
  }
};

}  // namespace holdfast::test
