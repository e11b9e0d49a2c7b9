// Helpers for the classes that control the preloaded libraries in scenarios/src/worlds/live/shim.
#pragma once

#include <cstddef>
#include <filesystem>
#include <string>

namespace holdfast::live {

// Finds `file` in this executable's installation or build tree. Throws EnvironmentFailure.
std::filesystem::path find_near_executable(const std::string& file);

// Creates `file` with `size` zero bytes and maps it as shared memory. The caller must munmap() the
// result. Throws EnvironmentFailure.
void* map_shared_page(const std::filesystem::path& file, std::size_t size);

}  // namespace holdfast::live
