#include "scenarios/src/worlds/live/process/host_shim.h"

#include <sys/mman.h>

#include <stdexcept>

#include "scenarios/src/worlds/live/process/shim_support.h"
#include "scenarios/src/worlds/live/shim/host_page.h"

namespace holdfast::live {

HostShim::HostShim(const std::filesystem::path& file)
    : file_(file), page_(static_cast<holdfast_host_page*>(map_shared_page(file, sizeof *page_))) {}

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
