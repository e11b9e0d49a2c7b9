// Sentinels: the real redis-sentinels of one live run, which know each other and the replicas from
// the start, as those of a simulated run do.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/format/model.h"
#include "scenarios/live/backends/redis/redis_process.h"
#include "scenarios/live/backends/redis/server_binary.h"
#include "scenarios/live/backends/redis/server_clock.h"
#include "scenarios/live/network/mesh.h"

namespace holdfast::live {

// Completes the options of a server of the mesh: a file of its own, which keeps the role that a
// sentinel gives it across a restart, and its place.
void configure_for_sentinel(const scenario::ServerSpec& spec, const Mesh& mesh,
                            RedisOptions& options);

class Sentinels {
 public:
  // Starts those of the scenario (durations scaled already), for whom and whose masters and
  // replicas there are places in the mesh, and returns when each is in touch with all that it
  // looks after. Throws EnvironmentFailure.
  Sentinels(const scenario::Scenario& scenario, const Mesh& mesh, const ServerBinary& binary,
            const std::filesystem::path& folder);

  RedisProcess* find(const std::string& name);  // null: it is none of them
  ServerClock& clock(const std::string& name);
  // The server that this sentinel calls the master of that name; nothing when it knows none.
  std::string named(const std::string& sentinel, const std::string& master);
  // How one ended that nobody here has ended.
  std::optional<std::string> unexpected_exit();

 private:
  struct Sentinel {
    std::string name;
    std::unique_ptr<ServerClock> clock;  // only if the scenario bends it
    std::unique_ptr<RedisProcess> process;
  };
  void start(const std::string& name, const scenario::Scenario& scenario,
             const ServerBinary& binary, const std::filesystem::path& folder);
  void write_file(const std::string& sentinel, const scenario::Scenario& scenario,
                  const std::filesystem::path& file) const;
  bool in_touch(Sentinel& sentinel, const scenario::Scenario& scenario);

  const Mesh& mesh_;
  std::vector<Sentinel> all_;
};

}  // namespace holdfast::live
