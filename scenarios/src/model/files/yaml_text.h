// The syntax of YAML, and the paths that name its nodes.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/src/model/json/document.h"

namespace holdfast::model {

// Returns an array of the file's documents, with aliases and merge keys resolved. Each scalar is a
// string or null, and a node with a tag such as !reset is an object with that one key. Returns
// nullopt after an error, which never quotes the text.
std::optional<Value> read_yaml(std::string_view text, const std::string& file, Errors& errors);

// Returns the nodes at a path such as "master.configuration", in any of the documents. A key may
// contain dots. An item of a list, or a document, is selected by its index or its name.
std::vector<const Value*> find_yaml_nodes(const Value& documents, std::string_view path);

// Calls `visit` for each node that a path can name, with that path and the node's key. An item of a
// list has no key. If `visit` returns false, the node's children are skipped.
using VisitYamlNode =
    std::function<bool(const std::string& path, const std::string& key, const Value& node)>;
void visit_yaml_nodes(const Value& documents, const VisitYamlNode& visit);

}  // namespace holdfast::model
