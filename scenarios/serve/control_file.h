// Each `holdfast serve` process writes its control port to a file in the user's runtime directory,
// where `holdfast fault` finds it.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

namespace holdfast::serve {

struct RunningService {
  std::uint16_t control_port = 0;
  int process = 0;
  std::string scenario;
};

class ControlFile {
 public:
  // Writes nothing if no runtime directory is available. `holdfast fault` then needs --control.
  ControlFile(std::uint16_t control_port, const std::string& scenario);
  ~ControlFile();
  ControlFile(const ControlFile&) = delete;
  ControlFile& operator=(const ControlFile&) = delete;

 private:
  std::filesystem::path path_;
};

// Lists this user's `holdfast serve` processes, and deletes the files of those that have exited.
std::vector<RunningService> running_services();

}  // namespace holdfast::serve
