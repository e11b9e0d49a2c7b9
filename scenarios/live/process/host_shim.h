// Host: what a real process of the lab finds around it: a disk that can be slow, and ways to
// other ports that lead through the lab's links.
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
  explicit HostShim(const std::filesystem::path& file);  // of the shared page; created
  ~HostShim();
  HostShim(const HostShim&) = delete;
  HostShim& operator=(const HostShim&) = delete;

  using Environment = std::vector<std::pair<std::string, std::string>>;
  // What the process must be started with; a library that is preloaded already stays.
  void add_to(Environment& environment) const;

  void slow_fsync(Duration by);  // from now on
  // Connections to this port of 127.0.0.1 are led to `through` from now on. At most 64 ports.
  void route(std::uint16_t port, std::uint16_t through);

 private:
  std::filesystem::path file_;
  holdfast_host_page* page_ = nullptr;
};

}  // namespace holdfast::live
