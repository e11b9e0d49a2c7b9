// By default, `holdfast serve` puts its control socket into the user's runtime directory, where
// `holdfast fault` finds it.
#pragma once

#include <string>
#include <vector>

namespace holdfast::serve {

// Returns an unused path for this process's socket, or "" if there is no private runtime directory.
std::string default_control_path();

// Lists the sockets of this user's `holdfast serve` processes, and deletes those of exited ones.
std::vector<std::string> running_services();

}  // namespace holdfast::serve
