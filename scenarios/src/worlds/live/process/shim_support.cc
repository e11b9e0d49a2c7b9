#include "scenarios/src/worlds/live/process/shim_support.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "scenarios/src/util/installed_file.h"
#include "sim/os/environment_failure.h"

namespace holdfast::live {

std::filesystem::path find_near_executable(const std::string& file) {
  std::filesystem::path path = util::find_installed_file(file);
  if (path.string().find_first_of(" :") == std::string::npos) return path;
  throw os::EnvironmentFailure("LD_PRELOAD allows no space or colon; move " +
                               path.parent_path().string());
}

void* map_shared_page(const std::filesystem::path& file, std::size_t size) {
  const int fd = open(file.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (fd < 0) os::fail_with_errno("cannot create " + file.string());

  // Allocate the blocks now. On a full disk, a write to a sparse mapping would raise SIGBUS.
  void* memory = MAP_FAILED;
  if (posix_fallocate(fd, 0, static_cast<off_t>(size)) == 0) {
    memory = mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  }
  close(fd);
  if (memory == MAP_FAILED) throw os::EnvironmentFailure("cannot write " + file.string());
  return memory;
}

}  // namespace holdfast::live
