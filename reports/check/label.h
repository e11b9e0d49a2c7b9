// Whose fault a finding is. Finding::label() decides that.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::check {

// In the order of decreasing severity.
enum class Label : std::uint8_t {
  bug,           // A caller was harmed, and a correct lock would have prevented that.
  weakness,      // It is avoidable, but it harmed nobody, or no lock promises to avoid it.
  design_limit,  // A correct lock of the same kind has it, too.
};
inline constexpr std::array<std::string_view, 3> kLabelNames = {"bug", "weakness", "design limit"};
inline std::string_view name(Label label) { return kLabelNames[static_cast<std::size_t>(label)]; }

// A finding as reports print and save it.
struct LabelledCause {
  Label label = Label::bug;
  std::string name;            // For example, "key-without-ttl".
  std::string reason, remedy;  // Complete sentences. There may be no remedy.

  // Returns all of the above, as in "bug (key-without-ttl): A key has no TTL. Use SET NX PX."
  std::string text() const {
    return std::string(check::name(label)) + " (" + name + "): " + reason +
           (remedy.empty() ? "" : " ") + remedy;
  }
};

}  // namespace holdfast::check
