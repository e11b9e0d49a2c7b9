// Paths that stay valid when a finding is committed to any folder, and when its checkout moves.
//
// They are relative to the root of the checkout: the nearest folder with a .git entry, from the
// working directory upwards. Without one, as in an unpacked archive, it is the working directory.
#pragma once

#include <string>

namespace holdfast::model {

// Returns the absolute path of the root.
std::string checkout_root();

// Returns `file` relative to the root.
std::string path_in_checkout(const std::string& file);

// Reverses path_in_checkout() for a `path` that the file `finding` contains. Prefers the checkout
// that `finding` is in, so that it runs from anywhere. The result need not exist.
std::string find_in_checkout(const std::string& path, const std::string& finding);

}  // namespace holdfast::model
