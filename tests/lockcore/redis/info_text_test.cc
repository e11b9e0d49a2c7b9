#include "lockcore/src/redis/info_text.h"

#include <gtest/gtest.h>

namespace holdfast {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view kText =
    "# CPU\r\nused_cpu_sys:12.000345\r\nused_cpu_user:7\r\nodd:1.5x\r\nbad:-1\r\n"
    "nothing:\r\nlong:99999999999\r\nfine:0.1234567891\r\n";

TEST(InfoText, FindsFieldByExactName) {
  EXPECT_EQ(info_field(kText, "used_cpu_user"), "7");
  EXPECT_EQ(info_field(kText, "nothing"), "");
  EXPECT_EQ(info_field(kText, "used_cpu"), std::nullopt);
  EXPECT_EQ(info_field(kText, "cpu_user"), std::nullopt);
}

TEST(InfoText, ParsesSecondsAndRejectsMalformedValues) {
  EXPECT_EQ(info_seconds(kText, "used_cpu_sys"), 12s + 345us);
  EXPECT_EQ(info_seconds(kText, "used_cpu_user"), 7s);
  EXPECT_EQ(info_seconds(kText, "fine"), 123456789ns);
  for (std::string_view name : {"odd", "bad", "nothing", "long", "missing"}) {
    EXPECT_EQ(info_seconds(kText, name), std::nullopt) << name;
  }
}

}  // namespace
}  // namespace holdfast
