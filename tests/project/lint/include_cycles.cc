#include "tests/project/lint/include_cycles.h"

#include <map>
#include <regex>

namespace holdfast::lint {

namespace {

using IncludeGraph = std::map<std::string, std::set<std::string>>;

std::string module_of(const std::string& path) { return path.substr(0, path.rfind('.')); }

IncludeGraph include_graph(const std::vector<SourceFile>& files) {
  // Project headers are named from the root, except for the library's public headers.
  static const std::regex kInclude(R"re(#include ("([^"]+)"|<(holdfast/[^>]+)>))re");
  IncludeGraph graph;
  for (const SourceFile& file : files) {
    std::set<std::string>& included = graph[module_of(file.path)];
    for (const std::string& line : file.lines) {
      std::smatch match;
      if (!line.starts_with("#include") || !std::regex_search(line, match, kInclude)) continue;
      const bool is_public = match[3].matched;
      included.insert(module_of(is_public ? "lockcore/include/" + match.str(3) : match.str(2)));
    }
  }
  return graph;
}

// Adds `module` and everything that it includes, directly or indirectly, to `reached`.
void collect_reachable(const IncludeGraph& graph, const std::string& module,
                       std::set<std::string>& reached) {
  const auto found = graph.find(module);
  if (found == graph.end() || !reached.insert(module).second) return;
  for (const std::string& next : found->second) collect_reachable(graph, next, reached);
}

}  // namespace

std::set<Cycle> include_cycles(const std::vector<SourceFile>& files) {
  const IncludeGraph graph = include_graph(files);
  IncludeGraph reachable;
  for (const auto& [module, included] : graph) collect_reachable(graph, module, reachable[module]);

  std::set<Cycle> cycles;
  for (const auto& [module, reached] : reachable) {
    Cycle cycle;
    for (const std::string& other : reached) {
      if (reachable.at(other).contains(module)) cycle.insert(other);
    }
    if (cycle.size() > 1) cycles.insert(cycle);
  }
  return cycles;
}

}  // namespace holdfast::lint
