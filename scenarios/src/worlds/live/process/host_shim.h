// HostShim controls the preloaded library (shim/host_shim.c) that slows down fsync in one process
// and routes the process's outgoing connections through the proxy.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include <holdfast/time.h>

struct holdfast_host_page;

namespace holdfast::live {

class HostShim {
 public:
  explicit HostShim(const std::filesystem::path& file);  // Creates the shared page in `file`.
  ~HostShim();
  HostShim(const HostShim&) = delete;
  HostShim& operator=(const HostShim&) = delete;

  using Environment = std::vector<std::pair<std::string, std::string>>;
  // Adds the variables that load the shim. Keeps libraries that are already in LD_PRELOAD.
  void add_to(Environment& environment) const;

  void slow_fsync(Duration by);  // Delays every later fsync by `by`.
  // Redirects new connections to `port` on 127.0.0.1 to port `through`. Supports 64 routes.
  void route(std::uint16_t port, std::uint16_t through);

 private:
  std::filesystem::path file_;
  holdfast_host_page* page_ = nullptr;
};

}  // namespace holdfast::live
