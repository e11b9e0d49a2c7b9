// Forbids new include cycles between the modules of the product.
#include "tests/project/lint/include_cycles.h"

#include <gtest/gtest.h>

namespace holdfast::lint {
namespace {

Cycle in_folder(const std::string& folder, const std::vector<std::string>& names) {
  Cycle cycle;
  for (const std::string& name : names) cycle.insert(folder + "/" + name);
  return cycle;
}

// Remove a module from this list when it leaves its cycle. Do not add one: move what both modules
// need into a third module instead.
std::set<Cycle> known_cycles() {
  return {
      // A process opens its transports and schedules their reads. A transport tells its process
      // when a message has arrived.
      in_folder("sim/client", {"client_process", "sim_transport"}),
      // The instance owns the parts of a server, and they reach each other through it. As in Redis,
      // replication executes commands, and commands start replication.
      in_folder("sim/redis", {"clients/client_pause", "clients/idle_clients", "cluster/cluster",
                              "replication/ack_waiters", "replication/manual_failover",
                              "replication/replication", "server", "server/admission",
                              "server/dispatcher", "server/instance", "server/shutdown"}),
      // The engine runs Lua code, which calls back into the engine for its limits and settings.
      in_folder("sim/redis/scripting",
                {"functions", "lua_conversion", "lua_sandbox", "script_engine"}),
  };
}

TEST(IncludeCycles, ProductHasOnlyTheKnownCycles) {
  std::vector<SourceFile> product = sources();
  std::erase_if(product, [](const SourceFile& file) { return file.path.starts_with("tests/"); });
  const std::set<Cycle> found = include_cycles(product);
  const std::set<Cycle> known = known_cycles();

  for (const Cycle& cycle : found) {
    EXPECT_TRUE(known.contains(cycle)) << "new include cycle: " << testing::PrintToString(cycle);
  }
  for (const Cycle& cycle : known) {
    EXPECT_TRUE(found.contains(cycle))
        << "this cycle has changed; update known_cycles(): " << testing::PrintToString(cycle);
  }
}

TEST(IncludeCycles, FindsACycleThroughASourceFile) {
  const std::vector<SourceFile> files{
      {"sim/a.h", {"#include \"sim/b.h\""}},
      {"sim/b.h", {"#include \"sim/c.h\"", "#include <vector>"}},
      {"sim/c.cc", {"#include \"sim/c.h\"", "#include \"sim/a.h\""}},
      {"sim/user.cc", {"#include \"sim/a.h\""}}};
  EXPECT_EQ(include_cycles(files), std::set<Cycle>{in_folder("sim", {"a", "b", "c"})});
}

TEST(IncludeCycles, FindsACycleOfPublicHeaders) {
  const std::vector<SourceFile> files{
      {"lockcore/include/holdfast/a.h", {"#include <holdfast/b.h>"}},
      {"lockcore/include/holdfast/b.h", {"#include <holdfast/a.h>"}}};
  EXPECT_EQ(include_cycles(files),
            std::set<Cycle>{in_folder("lockcore/include/holdfast", {"a", "b"})});
}

TEST(IncludeCycles, SharedDependencyIsNoCycle) {
  const std::vector<SourceFile> files{
      {"sim/a.cc", {"#include \"sim/b.h\"", "#include \"sim/c.h\""}},
      {"sim/b.h", {"#include \"sim/c.h\""}},
      {"sim/c.cc", {"#include \"sim/c.h\"", "// #include \"sim/a.h\""}}};
  EXPECT_TRUE(include_cycles(files).empty());
}

}  // namespace
}  // namespace holdfast::lint
