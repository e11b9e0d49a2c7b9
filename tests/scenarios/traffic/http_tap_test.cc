#include "scenarios/src/traffic/http_tap.h"

#include <gtest/gtest.h>

namespace holdfast::traffic {
namespace {

// Returns the line for a response that is written byte by byte.
std::string tapped_line(const std::string& response) {
  Traffic traffic;
  HttpTap tap(traffic);
  tap.accepted(1);
  tap.received(1, "POST /buy?n=1 HTTP/1.1\r\nContent-Length: 9\r\n\r\n{");
  for (const char byte : response) tap.written(1, {byte});
  return line_of(traffic.responses.at(0));
}

TEST(HttpTap, SkipsInterimResponsesAndJoinsChunks) {
  EXPECT_EQ(tapped_line("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 409 Conflict\r\n"
                        "Transfer-Encoding: chunked\r\n\r\n4\r\nsold\r\n4\r\n out\r\n0\r\n\r\n"),
            "409 POST /buy?n=1 sold out");
}

TEST(HttpTap, KeepsWhatAnIncompleteResponseHas) {
  EXPECT_EQ(tapped_line("HTTP/1.0 200 OK\r\n\r\nuntil closed"), "200 POST /buy?n=1 until closed");
  EXPECT_EQ(tapped_line("HTTP/1.1 200 \r\nContent-Length: 9\r\n\r\nha"), "200 POST /buy?n=1 ha");
  EXPECT_EQ(tapped_line("HTTP/1.1 500 Error\r\nServ"), "500 POST /buy?n=1 ");
  EXPECT_EQ(tapped_line("+PONG\r\n"), "0 POST /buy?n=1 ");
}

}  // namespace
}  // namespace holdfast::traffic
