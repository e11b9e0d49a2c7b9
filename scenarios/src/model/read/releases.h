// The releases of Redis and Valkey that a server's "version" can name, and how each is simulated.
#pragma once

#include <optional>

#include "scenarios/src/model/json/document.h"

namespace holdfast::model {

struct Release {
  bool is_valkey = false;
  int major = 0;
  // A part that "version" omits stands for the latest one that Holdfast knows.
  std::optional<int> minor = {}, patch = {};
  std::string text = {};  // Such as "Redis 7.0.4".
  Origin origin = {};
};

// Reads a release, such as "8.8" or "valkey-9.1.2". Reports any other value.
std::optional<Release> read_release(const Value& value, Errors& errors);

// Returns a note if the release is simulated as a later one, or as another product. Else returns
// "".
std::string note_on_release(const Release& release);

// Returns the "version" of the newest series that Holdfast knows.
std::string newest_release(bool is_valkey);

// The release in a container's image.
struct ImageRelease {
  std::string version = {};  // Empty if the image does not tell.
  bool is_assumed = false;   // The tag is one like "latest".
  Origin origin = {};
};
// Gives the object of a server the image's "version", unless its own is more precise. Reports a
// contradiction, and a version that neither has. If it has taken that of a floating tag, returns
// the release that this stands for, as in "Redis 8.12". Otherwise returns "".
std::string take_image_release(const ImageRelease& image, Value& server, Errors& errors);

// Sets the server's version to the one that simulates the release. Adds a gap for
// each difference that remains.
void apply_release(const Release& release, ServerSpec& server, std::vector<ModelGap>& gaps);

}  // namespace holdfast::model
