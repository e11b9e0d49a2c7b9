#include "scenarios/src/model/files/yaml_text.h"

#include <re2/re2.h>
#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/mark.h>
#include <yaml-cpp/parser.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <set>
#include <sstream>
#include <utility>

namespace holdfast::model {
namespace {

// These leave room for the rendered manifests of a large chart, and keep the time to read any file
// at about a second.
constexpr std::size_t kMostYamlBytes = std::size_t{2} << 20U;
constexpr std::size_t kMostYamlNodes = 200'000;
constexpr std::size_t kMostYamlLevels = 64;
constexpr std::size_t kBytesOfNode = 200;  // A long text counts as several nodes.

// Applies the keys `<<`. A mapping's own keys win, and of a duplicate the last one, as in Helm.
void merge_yaml_keys(Value& mapping) {
  std::vector<Member> all, inherited;
  std::set<std::string> seen;
  for (Member& one : mapping.members | std::views::reverse) {
    if (one.key == "<<") {
      inherited.push_back(std::move(one));
    } else if (seen.insert(one.key).second) {
      all.push_back(std::move(one));
    }
  }
  std::ranges::reverse(all);

  for (Member& merge : inherited) {
    std::vector<Value> sources = std::move(merge.value.items);
    sources.push_back(std::move(merge.value));
    for (Value& source : sources) {
      for (Member& one : source.members) {
        if (seen.insert(one.key).second) all.push_back(std::move(one));
      }
    }
  }
  mapping.members = std::move(all);
}

// Builds the tree from the parser's events, so that it can count the copies that aliases make.
class YamlBuilder final : public YAML::EventHandler {
 public:
  explicit YamlBuilder(const std::string& file) : file_(file) {
    begin(Value::Type::array, YAML::Mark(), "", YAML::NullAnchor);
  }
  Value documents() && { return std::move(open_.front().value); }

  void OnDocumentStart(const YAML::Mark&) override { anchors_.clear(); }
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    begin(Value::Type::null, mark, "", anchor);
    end();
  }
  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& text) override {
    begin(Value::Type::string, mark, tag, anchor);
    count(text.size() / kBytesOfNode);
    open_.back().value.text = text;
    end();
  }
  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    begin(Value::Type::null, mark, "", YAML::NullAnchor);
    const auto found = anchors_.find(anchor);
    if (found == anchors_.end()) refuse("this alias is inside its own anchor; move it out");
    count(found->second.nodes);
    open_.back().value = found->second.value;
    end();
  }
  void OnSequenceStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value) override {
    begin(Value::Type::array, mark, tag, anchor);
  }
  void OnSequenceEnd() override { end(); }
  void OnMapStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value) override {
    begin(Value::Type::object, mark, tag, anchor);
  }
  void OnMapEnd() override {
    merge_yaml_keys(open_.back().value);
    end();
  }

  // Stops the parser, which has no other way to do that.
  struct Refusal : std::exception {
    explicit Refusal(ParseError reason) : error(std::move(reason)) {}
    ParseError error;
  };

 private:
  struct Open {
    Value value;
    std::string tag;
    YAML::anchor_t anchor;
    std::size_t nodes_before;
    bool awaits_value = false;  // Its last member has only a key.
  };
  struct Anchored {
    Value value;
    std::size_t nodes;
  };

  [[noreturn]] void refuse(std::string message) const {
    throw Refusal({open_.back().value.origin, std::move(message)});
  }
  void count(std::size_t nodes) {
    nodes_ += nodes;
    if (nodes_ <= kMostYamlNodes) return;
    refuse(fmt::format("with its aliases, the file has more than {} values; shorten it",
                       kMostYamlNodes));
  }

  void begin(Value::Type type, const YAML::Mark& mark, const std::string& tag,
             YAML::anchor_t anchor) {
    const Origin origin{file_, mark.line + 1, mark.column + 1};
    open_.push_back({{.type = type, .members = {}, .origin = origin}, tag, anchor, nodes_});
    count(1 + tag.size() / kBytesOfNode);
    if (open_.size() <= kMostYamlLevels) return;
    refuse(fmt::format("the file has more than {} levels; flatten it", kMostYamlLevels));
  }

  void end() {
    const std::size_t nodes = nodes_ - open_.back().nodes_before;
    if (open_.back().anchor != YAML::NullAnchor) count(nodes);
    Open done = std::move(open_.back());
    open_.pop_back();
    if (done.tag.size() > 1 && done.tag.starts_with('!')) {
      const Origin origin = done.value.origin;
      done.value = {.type = Value::Type::object,
                    .members = {{done.tag, origin, done.value}},
                    .origin = origin};
    }
    if (done.anchor != YAML::NullAnchor) anchors_[done.anchor] = {done.value, nodes};

    Open& parent = open_.back();
    if (parent.value.type == Value::Type::array) {
      parent.value.items.push_back(std::move(done.value));
    } else if (std::exchange(parent.awaits_value, !parent.awaits_value)) {
      parent.value.members.back().value = std::move(done.value);
    } else {
      parent.value.members.push_back({done.value.text, done.value.origin, {}});
    }
  }

  const std::string& file_;
  std::vector<Open> open_;
  std::map<YAML::anchor_t, Anchored> anchors_;
  std::size_t nodes_ = 0;
};

// Returns the name of a container or of a Kubernetes object, or "".
std::string name_of_item(const Value& item) {
  const Value* const metadata = item.find("metadata");
  const Value* const name = (metadata != nullptr ? *metadata : item).find("name");
  return name != nullptr ? name->text : "";
}

void find_below(const Value& node, std::string_view path, std::vector<const Value*>& found) {
  const auto enter = [&](std::string_view step, const Value& child) {
    if (step.empty() || !path.starts_with(step)) return;
    if (path.size() == step.size()) return found.push_back(&child);
    if (path[step.size()] == '.') find_below(child, path.substr(step.size() + 1), found);
  };
  for (const Member& one : node.members) enter(one.key, one.value);
  for (std::size_t i = 0; i < node.items.size(); ++i) {
    const std::string index = std::to_string(i), name = name_of_item(node.items[i]);
    enter(index, node.items[i]);
    if (name != index) enter(name, node.items[i]);
  }
}

void visit_below(const Value& node, const std::string& prefix, const VisitYamlNode& visit) {
  static const RE2 plain(R"([\w.-]{1,63})");  // As long as a name in Kubernetes.
  const auto enter = [&](const std::string& step, const std::string& key, const Value& child) {
    if (visit(prefix + step, key, child)) visit_below(child, prefix + step + ".", visit);
  };
  for (const Member& one : node.members) {
    if (RE2::FullMatch(one.key, plain)) enter(one.key, one.key, one.value);
  }
  for (std::size_t i = 0; i < node.items.size(); ++i) {
    const std::string name = name_of_item(node.items[i]);
    enter(RE2::FullMatch(name, plain) ? name : std::to_string(i), "", node.items[i]);
  }
}

}  // namespace

std::optional<Value> read_yaml(std::string_view text, const std::string& file, Errors& errors) {
  if (report_merge_conflict(text, file, errors)) return std::nullopt;
  if (text.size() > kMostYamlBytes) {
    errors.add(Origin{file}, "a YAML file may have at most {} MiB; split it",
               kMostYamlBytes >> 20U);
    return std::nullopt;
  }

  // YAML also ends a line at a carriage return alone, but yaml-cpp does not.
  std::string lines(text);
  RE2::GlobalReplace(&lines, "\r\n?", "\n");
  try {
    std::istringstream stream{lines};
    YAML::Parser parser(stream);
    YamlBuilder builder(file);
    while (parser.HandleNextDocument(builder)) {
    }
    return std::move(builder).documents();
  } catch (const YamlBuilder::Refusal& refusal) {
    errors.add(refusal.error);
  } catch (const YAML::Exception& failure) {
    errors.add(Origin{file, failure.mark.line + 1, failure.mark.column + 1},
               "invalid YAML; if the file is a template, render it first");
  }
  return std::nullopt;
}

std::vector<const Value*> find_yaml_nodes(const Value& documents, std::string_view path) {
  std::vector<const Value*> found;
  for (const Value& document : documents.items) find_below(document, path, found);
  if (found.empty()) find_below(documents, path, found);
  return found;
}

void visit_yaml_nodes(const Value& documents, const VisitYamlNode& visit) {
  visit_below(documents.items.size() == 1 ? documents.items.front() : documents, "", visit);
}

}  // namespace holdfast::model
