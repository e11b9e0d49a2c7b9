#include "scenarios/src/model/read/config_files.h"

#include <fmt/ranges.h>
#include <fnmatch.h>
#include <re2/re2.h>

#include <algorithm>
#include <boost/algorithm/string.hpp>
#include <filesystem>
#include <set>

#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/files/trust.h"
#include "scenarios/src/model/json/fields.h"
#include "scenarios/src/model/json/overrides.h"
#include "scenarios/src/model/read/config_directives.h"
#include "scenarios/src/model/read/config_yaml.h"
#include "scenarios/src/model/read/lock_file.h"
#include "scenarios/src/model/read/read.h"
#include "scenarios/src/model/text/nearest_name.h"

namespace holdfast::model {
namespace {

namespace fs = std::filesystem;

// Ends a cycle of `include`. No real configuration has as many files.
constexpr int kMostConfigFiles = 64;
// More than Redis has directives in all, so a file with more is not for Redis.
constexpr std::size_t kMostUnknownDirectives = 300;

bool is_known_directive(std::string_view name) {
  return find_directive(name) != nullptr || is_harmless_directive(name) || name == "rename-command";
}

// Returns the simulated directive that was probably meant, or null. Every release and module has
// directives of its own, so only a near miss counts.
const DirectiveInfo* intended_directive(std::string name) {
  std::ranges::replace(name, '_', '-');
  if (const DirectiveInfo* const info = find_directive(name)) return info;
  for (const DirectiveInfo& info : known_directives()) {
    const bool may_be_near =
        info.use < DirectiveInfo::Use::gap && name.size() <= info.name.size() + 1;
    if (may_be_near && edit_distance(name, info.name) <= 1) return &info;
  }
  return nullptr;
}

std::vector<std::string> directive_names() {
  std::vector<std::string> names;
  for (const DirectiveInfo& info : known_directives()) names.emplace_back(info.name);
  return names;
}

// Collects the directives of one server. A later one replaces an earlier one, as in Redis.
class ConfigReader {
 public:
  ConfigReader(std::string server, const Origin& origin, Scenario& scenario, Errors& errors)
      : server_(std::move(server)),
        origin_(origin),
        folder_(folder_of(file_at(origin, scenario))),
        scenario_(scenario),
        errors_(errors),
        yaml_files_(folder_, scenario) {}

  // `of_all_servers` has the items of every "config" in the file.
  void add(std::vector<Value> own, std::span<const Value> of_all_servers, bool has_sentinels) {
    Mentioned mentioned = find_mentioned(of_all_servers, yaml_files_);
    mentioned.has_sentinels = has_sentinels;
    if (std::erase_if(own, leaves_out) > 0 && own.empty()) {
      errors_.add(origin_, R"("config" only leaves things out; add what configures the server)");
    }
    for (std::span<const Value> items = own; !items.empty();) {
      has_save_points_ = is_after_include_ = false;
      const Value& item = items.front();
      if (!points_into_yaml(item)) {
        add_item(item);
        items = items.subspan(1);
      } else if (const auto config = read_yaml_config(items, mentioned, yaml_files_, errors_)) {
        add_yaml(*config, item);
      }
      has_earlier_file_ |= item.type == Value::Type::string;
    }
  }

  // Applies what a container says about the server's other keys.
  void complete(Value& server, bool has_chosen_version) {
    if (replica_flag_ && server.find("replica_of") == nullptr) {
      errors_.add(*replica_flag_,
                  R"(this makes the server a replica; add "replica_of" to {}, or name the master)",
                  server_);
    }
    if (!image_ || has_chosen_version) return;
    const std::string assumed = take_image_release(*image_, server, errors_);
    if (assumed.empty()) return;
    yaml_files_.warn(
        image_->origin,
        fmt::format(
            R"(note: the image's tag floats, so Holdfast assumes {}, the newest such release )"
            R"(that it knows; )"
            R"(if yours is another, give the server a "version")",
            assumed));
  }

  // `version` is the server's, or null.
  Value object(const Value* version) && {
    // Redis 6.0 drops its default save points if it gets any file or flag.
    Errors ignored;
    const auto release = version == nullptr ? std::nullopt : read_release(*version, ignored);
    const bool is_6_0 = release && release->major == 6 && release->minor == 0;
    if (is_6_0 && has_directive_ && is_for_server_ && !values_.contains("save")) {
      set("save", "", origin_);
    }

    using enum DirectiveInfo::Use;
    for (const auto& [name, errors] : invalid_) errors_.add(errors);
    Value all{.type = Value::Type::object, .members = {}, .origin = origin_};
    const bool is_for_sentinel = std::ranges::any_of(values_, [](const auto& one) {
      const DirectiveInfo* const info = find_directive(one.first);
      return info != nullptr && info->use == of_sentinel;
    });

    // A managed service sets the limit itself, so a policy without one is no sign that it is 0.
    const bool has_policy =
        values_.contains("maxmemory-policy") && values_["maxmemory-policy"].text != "noeviction";
    for (const DirectiveInfo& info : known_directives()) {
      if (info.name == "maxmemory" && has_policy) continue;
      const std::string name(info.name), initial(info.default_value());
      const bool has_default = (info.use == always && is_for_server_) ||
                               (info.use == of_sentinel && is_for_sentinel && !initial.empty());
      if (has_default && !values_.contains(name)) set(name, initial, origin_);
      if (info.use >= if_changed && values_.contains(name) &&
          acts_as_default(info, values_[name].text)) {
        values_.erase(name);
      }
    }
    for (auto& [name, value] : values_) all.members.push_back({name, value.origin, value});
    return all;
  }

 private:
  void add_item(const Value& item) {
    if (item.type == Value::Type::object) return add_object(item);
    if (item.type != Value::Type::string) {
      return errors_.add(item.origin,
                         R"("config" must be a path, an object of directives or a list of those, )"
                         "not {}",
                         describe(item));
    }

    std::vector<Directive> all;
    const std::size_t earlier_errors = errors_.size();
    read_file(fs::path(folder_) / item.text, item.origin, nullptr, all);
    // An empty file is what a failed command leaves behind.
    if (errors_.size() == earlier_errors) add_all(all, item, /*needs_directive=*/true);
  }

  void add_yaml(const ServerStart& config, const Value& item) {
    std::vector<Directive> all;
    const std::size_t earlier_errors = errors_.size();
    if (const fs::path file = config.file ? config.locate(config.file->text).source : "";
        !file.empty()) {
      read_file(file, config.file->origin, &config, all);
      if (errors_.size() == earlier_errors && !all.empty()) check_known(all, file, item.origin);
    } else if (config.file && !has_earlier_file_) {
      errors_.add(config.file->origin,
                  R"(the server reads a file that is not mounted from the project; list that file )"
                  R"(in "config", before "{}")",
                  item.text);
    }
    append(config.flags, "", &config, all);
    if (errors_.size() > earlier_errors) return;

    add_all(all, item, /*needs_directive=*/!config.release && !all.empty());
    if (std::ranges::count(all, "sentinel", &Directive::name) > 0) return;
    if (config.release) image_ = config.release;

    fs::path data = ".";
    for (const Directive& one : all) {
      if (one.name == "dir" && !one.arguments.empty()) data = one.arguments.front();
      if (current_name(one.name) != "replicaof" || one.arguments.empty()) continue;
      replica_flag_ = one.origin;
      if (boost::iequals(one.arguments.front(), "no")) replica_flag_.reset();
    }
    const Mount mount = config.locate(data);
    if (!config.release || (!mount.target.empty() && !mount.is_temporary)) return;
    // A container loses its tmpfs when it stops, and its own files when it is replaced.
    if (!values_.contains("save") || !values_["save"].text.empty() ||
        (values_.contains("appendonly") && values_["appendonly"].text == "yes")) {
      yaml_files_.warn(
          config.release->origin,
          fmt::format(
              "note: {} keeps its data on no lasting volume, so it is tested without persistence; "
              "to keep the data, mount a volume at {:.60}",
              server_,
              (config.working_folder / data / "").lexically_normal().parent_path().string()));
    }
    set("appendonly", "no", item.origin);
    set("save", "", item.origin);
  }

  // Reports a text without any directive of Redis. It may be a secret.
  bool check_known(const std::vector<Directive>& all, const std::string& name,
                   const Origin& origin) {
    const auto is_known = [](const Directive& one) {
      return one.name == "sentinel" || (one.name != "include" && is_known_directive(one.name));
    };
    if (std::ranges::any_of(all, is_known)) return true;
    errors_.add(origin,
                R"("{}" has no directive of Redis; name a redis.conf, or save the output )"
                "of CONFIG GET '*' again",
                name);
    return false;
  }

  void add_all(const std::vector<Directive>& all, const Value& item, bool needs_directive) {
    if (std::ranges::count(all, "sentinel", &Directive::name) > 0) {
      return add_sentinel_file(all, item);
    }
    if (needs_directive && !check_known(all, item.text, item.origin)) return;
    is_for_server_ = true;
    for (const Directive& one : all) add_directive(one);
  }

  // Appends the directives of a file. `container` is null, unless the file is mounted in one.
  void read_file(const fs::path& path, const Origin& origin, const ServerStart* container,
                 std::vector<Directive>& all) {
    if (++files_ > kMostConfigFiles) {
      return errors_.add(origin, "more than {} files are included; remove a cycle of includes",
                         kMostConfigFiles);
    }
    const auto text = read_included_file(path, folder_, origin, errors_);
    if (!text) return;
    scenario_.included_files.push_back(path);
    append(read_directives(*text, path, errors_), path.parent_path(), container, all);
  }

  // Appends `directives`. Those of an `include` come between a directive `include` without an
  // argument, and the `include` itself. Outside a container, its path starts at `base`.
  void append(const std::vector<Directive>& directives, const fs::path& base,
              const ServerStart* container, std::vector<Directive>& all) {
    for (const Directive& one : directives) {
      if (one.name == "include" && one.arguments.size() != 1) {
        errors_.add(one.origin, "include takes one path; put a comment on a line of its own");
      } else if (one.name == "include") {
        all.push_back({one.origin, one.name, {}});
        const fs::path written = one.arguments.front();
        const fs::path pattern =
            container == nullptr ? base / written : container->locate(written).source;
        for (const fs::path& other :
             matches(pattern, one.origin, !container && written.is_absolute())) {
          if (is_file(other)) {
            read_file(other, one.origin, container, all);
          } else {
            errors_.add(
                one.origin,
                R"(cannot read "{}"; put the included file into your project, and make the )"
                "path relative to this file",
                other.string());
          }
        }
      }
      all.push_back(one);
    }
  }

  // Returns the files that an `include` names. A pattern may match none, as in Redis. That is a
  // gap, unless it has looked into a folder of the project. So is a path that no mount provides,
  // for which `pattern` is empty.
  std::set<fs::path> matches(const fs::path& pattern, const Origin& origin, bool is_absolute) {
    if (pattern.empty()) {
      set("include", std::string(kHiddenValue), origin);
      return {};
    }
    if (pattern.filename().native().find_first_of("*?[") == std::string::npos) return {pattern};
    const fs::path folder = pattern.parent_path() / ".";
    std::error_code error;
    fs::directory_iterator entry(folder, error);
    if (!error && !is_exec_allowed() && !is_below(folder, folder_)) return {pattern};  // An error.

    std::set<fs::path> found;
    for (; !error && entry != fs::directory_iterator(); entry.increment(error)) {
      const fs::path name = entry->path().filename();
      if (fnmatch(pattern.filename().c_str(), name.c_str(), FNM_PERIOD) != 0) continue;
      found.insert(pattern.parent_path() / name);
    }
    if (error || (found.empty() && is_absolute)) {
      set("include", std::string(kHiddenValue), origin);
    }
    return found;
  }

  void add_object(const Value& object) {
    is_for_server_ |= object.members.empty();  // It stands for the defaults.
    for (const auto& [key, origin, value] : object.members) {
      std::string text = value.type == Value::Type::string ? value.text : to_json(value);
      if (value.type == Value::Type::boolean) text = value.boolean ? "yes" : "no";
      add_member(key, text, origin);
    }
  }

  // Reports show the JSON file, so it may state only whether a hidden directive is there.
  void add_member(const std::string& key, const std::string& text, const Origin& origin) {
    using enum DirectiveInfo::Use;
    const auto reject_secret = [&](std::string_view advice) {
      errors_.add(origin, R"(the value of "{}" may be a secret, and reports show this file; {})",
                  key, advice);
    };
    if (key.starts_with(kRenameCommand)) {
      const std::string command = key.substr(kRenameCommand.size());
      if (!text.empty() && !boost::iequals(text, command)) return reject_secret(R"(write "")");
      is_for_server_ = true;
      return disable({origin, "rename-command", {command, text}});
    }

    const DirectiveInfo* const info = find_directive(key);
    const bool is_unknown = !is_known_directive(key);
    if (is_unknown && text != kHiddenValue && !values_.contains(key)) {
      return errors_.add(origin, R"("{}" is no directive that Holdfast reads{})", key,
                         suggestion(key, directive_names()));
    }
    if (is_unknown || (info != nullptr && info->use == hidden_gap)) {
      const std::string name(current_name(key));
      if (text == kHiddenValue) return set(name, text, origin);
      if (!text.empty()) return reject_secret("remove it, because it is not simulated");
      values_.erase(name);
      return;
    }

    static const RE2 password(".*(pass|auth)");
    if (RE2::FullMatch(key, password)) return reject_secret("remove it, because it has no effect");
    is_for_server_ |= info == nullptr ||
                      (info->use != of_sentinel && info->name != "master-reboot-down-after-period");
    add_directive({origin, key, {text}});
  }

  void add_directive(const Directive& directive) {
    has_directive_ = true;
    if (directive.name == "include") {
      is_after_include_ = !directive.arguments.empty();
      return;
    }
    if (directive.name == "rename-command") return disable(directive);
    if (is_harmless_directive(directive.name)) return;
    const DirectiveInfo* const info = find_directive(directive.name);
    if (info == nullptr) return add_unknown(directive);
    const std::string name(info->name);
    auto value = value_of(*info, directive, invalid_[name] = {});
    // Each `user` and `loadmodule` adds one, so a harmless one does not replace the others.
    if (!value || (value->empty() && (name == "user" || name == "loadmodule"))) return;

    // In a file, each further `save` adds to the earlier ones, unless it is empty. From the end of
    // an `include` to the start of the next one, it replaces them: Redis 7.0, Redis 8.8 and Valkey
    // 9.1 then take it for a CONFIG SET.
    if (name == "save" && !is_after_include_ && std::exchange(has_save_points_, true) &&
        !value->empty()) {
      value = boost::trim_copy(values_[name].text + " " + *value);
    }
    set(name, *value, directive.origin);
  }

  // Keeps the name of a directive whose effect nobody has decided, but not its value.
  void add_unknown(const Directive& directive) {
    if (++unknown_ > kMostUnknownDirectives) {
      if (unknown_ > kMostUnknownDirectives + 1) return;
      errors_.add(directive.origin, "more than {} directives are unknown; name a redis.conf",
                  kMostUnknownDirectives);
    } else if (const DirectiveInfo* const info = intended_directive(directive.name)) {
      errors_.add(directive.origin, "Redis has no directive {}; write {}", directive.name,
                  info->name);
    } else if (directive.arguments.empty() || !is_directive_name(directive.name)) {
      // The word may be a part of a secret, so do not quote it.
      errors_.add(directive.origin, "this line is no directive of Redis; remove it");
    } else {
      set(directive.name, std::string(kHiddenValue), directive.origin);
    }
  }

  // A lock does not know the new name of a command, and that name is often a secret.
  void disable(const Directive& directive) {
    static const RE2 word(R"([\w.-]{1,40})");
    if (directive.arguments.size() != 2 || !RE2::FullMatch(directive.arguments[0], word)) {
      return errors_.add(directive.origin, R"(write this as rename-command COMMAND "")");
    }
    const std::string key =
        std::string(kRenameCommand) + boost::to_upper_copy(directive.arguments[0]);
    set(key, "", directive.origin);
    if (boost::iequals(directive.arguments[0], directive.arguments[1])) values_.erase(key);
  }

  // Takes the lines about the master that has the server's name, or about the only master.
  void add_sentinel_file(const std::vector<Directive>& all, const Value& path) {
    std::set<std::string> masters;
    std::vector<Directive> options;  // Each has the master as its first argument.
    for (const auto& [origin, name, words, may_be_quoted] : all) {
      if (name != "sentinel" || words.size() < 2) continue;
      Directive& option = options.emplace_back(Directive{
          origin, boost::to_lower_copy(words[0]), {words.begin() + 1, words.end()}, may_be_quoted});
      if (option.name != "monitor") continue;
      if (words.size() != 5) {
        return errors_.add(origin, "write this as sentinel monitor NAME HOST PORT QUORUM");
      }
      masters.insert(words[1]);
      option = {origin, "quorum", {words[1], words[4]}, may_be_quoted};
    }

    if (masters.empty()) {
      return errors_.add(path.origin, R"("{}" monitors no master; add a line sentinel monitor)",
                         path.text);
    }
    const std::string& master = masters.size() == 1 ? *masters.begin() : server_;
    if (!masters.contains(master)) {
      return errors_.add(path.origin, R"("{}" monitors {}; rename the server {} to one of them)",
                         path.text, fmt::join(masters, ", "), server_);
    }
    for (Directive& option : options) {
      if (option.arguments.front() != master || option.name == "rename-command") continue;
      option.arguments.erase(option.arguments.begin());
      // An option of the whole Sentinel has one value, which may happen to be the master's name.
      if (!option.arguments.empty() || find_directive(option.name) != nullptr) {
        add_directive(option);
      }
    }
  }

  void set(const std::string& name, const std::string& text, const Origin& origin) {
    values_[name] = {.type = Value::Type::string, .text = text, .members = {}, .origin = origin};
  }

  const std::string server_;
  const Origin origin_;
  const std::string folder_;  // That of the file which names the configuration.
  Scenario& scenario_;
  Errors& errors_;
  YamlFiles yaml_files_;
  std::optional<ImageRelease> image_;
  std::optional<Origin> replica_flag_;  // Where a container gets `replicaof`.
  std::map<std::string, Value> values_;
  // The errors in each directive's latest value. An earlier one may be a placeholder.
  std::map<std::string, Errors> invalid_;
  int files_ = 0;
  std::size_t unknown_ = 0;
  bool is_for_server_ = false;  // There is more than a Sentinel's configuration.
  bool has_save_points_ = false, is_after_include_ = false;
  bool has_directive_ = false, has_earlier_file_ = false;
};

void include_configs(const std::map<std::string, std::string>& overrides, Value& document,
                     Scenario& scenario, Errors& errors) {
  Value* const servers = document.find("servers");
  if (servers == nullptr) return;
  const auto items_of = [](const Value& config) {
    return config.items.empty() ? std::vector{config} : config.items;
  };
  std::vector<Value> all_items;
  bool has_sentinels = false;
  for (const Member& server : servers->members) {
    has_sentinels |= server.value.find("sentinels") != nullptr;
    const Value* const config = server.value.find("config");
    if (config != nullptr) std::ranges::move(items_of(*config), std::back_inserter(all_items));
  }

  for (Member& server : servers->members) {
    Value* const config = server.value.find("config");
    if (config == nullptr) continue;
    ConfigReader reader(server.key, config->origin, scenario, errors);
    reader.add(items_of(*config), all_items, has_sentinels);
    // This may move the server's members. --set may try another version than the image has.
    reader.complete(server.value, overrides.contains("/servers/" + server.key + "/version"));

    const Value* version = server.value.find("version");
    for (const Member& other : servers->members) {
      if (version == nullptr) version = other.value.find("version");
    }
    *server.value.find("config") = std::move(reader).object(version);
  }
}

}  // namespace

void include_config_files(const std::map<std::string, std::string>& overrides, Value& document,
                          Scenario& scenario, Errors& errors) {
  // The override of a directive becomes a further item of its server's "config".
  static const RE2 directive("/servers/([^/]*)/config/([A-Za-z][^/]*)");
  for (const auto& [pointer, json] : overrides) {
    if (pointer.starts_with("/lock/protocol/")) include_protocol(document, scenario, errors);
    std::string server, name;
    Value* config = nullptr;
    if (RE2::FullMatch(pointer, directive, &server, &name)) {
      config = &document;
      for (const std::string& key : {std::string("servers"), server, std::string("config")}) {
        if (config != nullptr) config = config->find(key);
      }
    }
    if (config == nullptr) {
      apply_overrides({{pointer, json}}, document, errors);
      continue;
    }

    if (config->type != Value::Type::array) {
      *config = {
          .type = Value::Type::array, .items = {*config}, .members = {}, .origin = config->origin};
    }
    Value scratch{.type = Value::Type::object, .members = {}};
    apply_overrides({{pointer, json}}, scratch, errors);
    if (const Value* const one = scratch.find("servers"); one != nullptr && errors.empty()) {
      config->items.push_back(one->members.front().value.members.front().value);
    }
  }
  include_configs(overrides, document, scenario, errors);
}

std::optional<Origin> origin_of_directive(const Scenario& scenario, const std::string& server,
                                          const std::string& directive) {
  Errors ignored;
  std::optional<Value> document = read_document(scenario.text, scenario.file, ignored);
  if (!document) return std::nullopt;
  Scenario scratch;
  scratch.file = scenario.file;
  include_config_files({}, *document, scratch, ignored);

  const Value* config = &*document;
  for (const std::string& key : {std::string("servers"), server, std::string("config")}) {
    if (config != nullptr) config = config->find(key);
  }
  const Value* const value = config == nullptr ? nullptr : config->find(directive);
  if (value == nullptr || is_implied(*value, *config)) return std::nullopt;
  return value->origin;
}

bool is_implied(const Value& directive, const Value& config) {
  const Origin &at = directive.origin, &whole = config.origin;
  return at.file == whole.file && at.line == whole.line && at.column == whole.column;
}

}  // namespace holdfast::model
