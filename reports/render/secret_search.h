// Finds one secret in a text in which a program may have escaped it, or cut it.
#pragma once

#include <bitset>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::report {

class SecretSearch {
 public:
  explicit SecretSearch(std::string_view secret);  // It must not be empty.

  // Returns the parts of `text` that show the secret, or a piece of it that an ellipsis has cut
  // off. They are in order, and do not overlap.
  std::vector<std::string_view> find_all(std::string_view text) const;

 private:
  // Returns where a match ends that has the character number `first` at `begin`, or 0 if there is
  // none. The match needs `fewest` characters.
  std::size_t match(std::string_view text, std::size_t begin, std::size_t first,
                    std::size_t fewest) const;

  std::vector<std::vector<std::string>> spellings_;  // For each character of the secret.
  std::bitset<256> first_bytes_;                     // Those with which the secret can begin.
};

}  // namespace holdfast::report
