// Whatever can configure a server is read, or is an error. These functions look for the rest: the
// files and keys beside those that a "config" names.
#pragma once

#include <set>

#include "scenarios/src/model/read/compose_service.h"

namespace holdfast::model {

// What the servers' items of "config" name, or leave out with a "!".
struct Mentioned {
  std::set<std::string> left_out_files = {};  // As YamlFiles::name_of() returns them.
  std::set<const Value*> nodes = {};
  bool has_sentinels = false;  // A server has the key "sentinels".
};

// Checks the Compose project of a service that has been read from the files `listed`. `origin` is
// where the JSON file names it.
void check_compose_project(ComposeService& service, const std::string& name,
                           const std::vector<std::string>& listed, const Origin& origin,
                           const Mentioned& mentioned, YamlFiles& files, Errors& errors);

// Checks a chart's values or a manifest, of which some nodes have been read.
void check_other_keys(const std::string& file, const Mentioned& mentioned, YamlFiles& files,
                      Errors& errors);

}  // namespace holdfast::model
