#include "scenarios/live/process/host_shim.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <stdexcept>

#include "scenarios/live/backends/redis/server_clock.h"
#include "scenarios/live/environment_failure.h"
#include "scenarios/live/shim/host_page.h"

namespace holdfast::live {

HostShim::HostShim(const std::filesystem::path& file) : file_(file) {
  const int fd = open(file_.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (fd < 0) fail_with_errno("cannot create " + file_.string());
  void* memory = MAP_FAILED;
  if (posix_fallocate(fd, 0, sizeof *page_) == 0) {
    memory = mmap(nullptr, sizeof *page_, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  }
  close(fd);
  if (memory == MAP_FAILED) throw EnvironmentFailure("cannot write " + file_.string());
  page_ = static_cast<holdfast_host_page*>(memory);
}

HostShim::~HostShim() { munmap(page_, sizeof *page_); }

void HostShim::add_to(Environment& environment) const {
  std::string libraries = find_near_executable("holdfast-host-shim.so").string();
  for (auto& [name, value] : environment) {
    if (name == "LD_PRELOAD") libraries = value + ":" + libraries;
  }
  std::erase_if(environment, [](const auto& entry) { return entry.first == "LD_PRELOAD"; });
  environment.emplace_back("LD_PRELOAD", libraries);
  environment.emplace_back(HOLDFAST_HOST_VARIABLE, file_.string());
}

void HostShim::slow_fsync(Duration by) {
  __atomic_store_n(&page_->fsync_ns, by / Duration(1), __ATOMIC_RELAXED);
}

void HostShim::route(std::uint16_t port, std::uint16_t through) {
  if (page_->routes == HOLDFAST_MAX_ROUTES) throw std::logic_error("too many routes");
  page_->route[page_->routes] = {port, through};
  __atomic_store_n(&page_->routes, page_->routes + 1, __ATOMIC_RELEASE);
}

}  // namespace holdfast::live
