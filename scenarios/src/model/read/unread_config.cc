#include "scenarios/src/model/read/unread_config.h"

#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <boost/algorithm/string.hpp>

#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/files/yaml_text.h"
#include "scenarios/src/model/read/config_directives.h"

namespace holdfast::model {
namespace {

// Compose takes the first of these that exists, and adds an override of any of them.
constexpr std::array kComposeNames{"compose.yaml", "compose.yml", "docker-compose.yml",
                                   "docker-compose.yaml"};

bool is_read_service_key(const std::string& key) {
  static const RE2 keys(
      "build|command|configs|entrypoint|env_file|environment|extends|image|secrets|tmpfs|volumes|"
      "working_dir");
  return RE2::FullMatch(key, keys);
}

// Returns true if the key of a service changes neither the server's directives nor its files.
bool is_harmless_service_key(const Member& member) {
  static const RE2 keys(
      // Names, addresses and output.
      "x-.*|annotations|attach|container_name|dns.*|domainname|expose|external_links|extra_hosts|"
      "hostname|labels|label_file|links|logging|mac_address|network_mode|networks|ports|stdin_open|"
      "tty|"
      // When it starts and stops. The rows `restart` and `outage` stop it anyway.
      "depends_on|develop|healthcheck|init|platform|profiles|pull_.*|restart|stop_.*|"
      // Its share of the machine, and its rights.
      "blkio_config|cap_.*|cgroup.*|cpu.*|group_add|ipc|mem.*|oom_.*|pid|pids_limit|privileged|"
      "read_only|security_opt|shm_size|sysctls|ulimits|user|userns_mode|uts");
  // Several containers behind one name are several servers.
  const Value* const count = member.key == "deploy" ? member.value.find("replicas") : &member.value;
  if (member.key == "deploy" || member.key == "scale") {
    return count == nullptr || count->text == "1";
  }
  return RE2::FullMatch(member.key, keys);
}

// Returns all scalars in the value, with a space before each.
std::string scalars_in(const Value* value) {
  if (value == nullptr) return "";
  std::string text = " " + value->text;
  for (const Value& item : value->items) text += scalars_in(&item);
  for (const Member& one : value->members) text += scalars_in(&one.value);
  return text;
}

// Returns true if the text has a command that changes a running server.
bool sets_config(const std::string& text) {
  static const RE2 command(
      R"((?is)(redis|valkey)-cli.*[^-\w](config\W+set|replicaof|slaveof|sentinel\W+set)\b)",
      RE2::Latin1);
  return RE2::PartialMatch(text, command);
}

class ComposeProject {
 public:
  ComposeProject(ComposeService& service, const std::string& name,
                 const std::vector<std::string>& listed, const Mentioned& mentioned,
                 YamlFiles& files, Errors& errors)
      : service_(service),
        name_(name),
        listed_(listed),
        mentioned_(mentioned),
        files_(files),
        errors_(errors) {}

  void check_keys() {
    static const RE2 section("x-.*|configs|models|name|networks|secrets|services|version|volumes");
    for (const Value* part : service_.parts()) {
      for (const Member& one : part->members) {
        if (!is_read_service_key(one.key) && !is_harmless_service_key(one)) {
          refuse(one, "services." + name_ + ".");
        }
      }
    }
    for (const std::string& file : listed_) {
      for (const Member* one : top_level(file)) {
        const bool is_harmless = one->key == "include" ? !includes_service(file, one->value)
                                                       : RE2::FullMatch(one->key, section);
        if (!is_harmless) refuse(*one, "");
        if (one->key == "services") refuse_scripts(file, *one);
      }
    }
  }

  void check_files(const Origin& origin) {
    for (const auto& [file, reason] : applied_files()) {
      if (!is_unlisted(file) || !configures_service(file)) continue;
      errors_.add(origin,
                  R"({0} {1}, and can configure {2}; if you deploy it, add "{0}#{2}" to "config", )"
                  R"(and otherwise "!{0}")",
                  files_.name_of(file), reason, name_);
    }

    // The variables and overrides of a project also apply to the files that it includes.
    for (const std::filesystem::path& folder : folders()) {
      for (const char* usual : kComposeNames) {
        const std::string file = folder / usual;
        const auto is_ours = [this](const std::string& one) { return is_listed(one); };
        if (!is_unlisted(file) || std::ranges::none_of(included_by(file), is_ours)) continue;
        errors_.add(
            origin,
            R"({0} includes this file, and can change its variables; name the saved output )"
            R"(of docker compose config, or add "!{0}" to "config")",
            files_.name_of(file));
      }
    }
  }

 private:
  // Returns the project's folder, and those above it up to that of the JSON file.
  std::vector<std::filesystem::path> folders() const {
    std::vector<std::filesystem::path> all{folder_of(listed_.front())};
    for (auto name = std::filesystem::path(files_.name_of(listed_.front())).parent_path();
         !name.empty() && *name.begin() != ".."; name = name.parent_path()) {
      all.push_back(files_.folder() / name.parent_path());
    }
    return all;
  }

  // Returns the files that Compose applies without -f, each with the reason.
  std::vector<std::pair<std::string, std::string>> applied_files() {
    std::vector<std::pair<std::string, std::string>> all;
    bool is_in_variable = false;
    for (const std::filesystem::path& folder : folders()) {
      ShellVariables variables;
      Errors ignored;  // The service reports them if it needs the file.
      if (is_file(folder / ".env")) {
        files_.read_variables(folder / ".env", {}, {}, variables, ignored);
      }
      std::vector<std::string> names;
      const std::string& separator =
          variables.try_emplace("COMPOSE_PATH_SEPARATOR", ":").first->second;
      boost::split(names, variables["COMPOSE_FILE"], boost::is_any_of(separator));
      for (const std::string& one : names) {
        all.emplace_back(folder / one, "is in COMPOSE_FILE");
        is_in_variable |= is_listed(folder / one);
      }
    }
    // A list of several files stands for -f, and so does one with an unusual name.
    const std::filesystem::path first = listed_.front();
    if (is_in_variable) return all;
    if (listed_.size() > 1 || std::ranges::count(kComposeNames, first.filename()) == 0) return {};

    bool is_preferred = true;
    for (const std::filesystem::path usual : kComposeNames) {
      is_preferred &= usual != first.filename();
      std::filesystem::path file = first.parent_path() / usual;
      if (is_preferred) all.emplace_back(file, "is the file that Compose prefers");
      all.emplace_back(file.replace_extension(".override" + usual.extension().string()),
                       "is applied by Compose");
    }
    return all;
  }

  bool is_listed(const std::string& file) const {
    const auto name_of = [this](const std::string& one) { return files_.name_of(one); };
    return std::ranges::count(listed_, name_of(file), name_of) > 0;
  }
  bool is_unlisted(const std::string& file) const {
    return is_file(file) && !is_listed(file) &&
           !mentioned_.left_out_files.contains(files_.name_of(file));
  }

  std::vector<const Member*> top_level(const std::string& file) {
    std::vector<const Member*> all;
    const Value* const documents = files_.documents(file, service_.origin(), errors_);
    for (std::size_t i = 0; documents != nullptr && i < documents->items.size(); ++i) {
      for (const Member& one : documents->items[i].members) all.push_back(&one);
    }
    return all;
  }

  // Returns the files in the value of an `include` of `file`.
  std::vector<std::string> files_in(const std::string& file, const Value& value) {
    if (const Value* const path = value.find("path")) return files_in(file, *path);
    std::vector<std::string> all;
    for (const Value& item : value.items) {
      std::ranges::move(files_in(file, item), std::back_inserter(all));
    }
    if (!value.text.empty()) {
      all.push_back(std::filesystem::path(folder_of(file)) / service_.text(&value));
    }
    return all;
  }

  std::vector<std::string> included_by(const std::string& file) {
    const std::vector<const Member*> members = top_level(file);
    const auto include = std::ranges::find(members, "include", &Member::key);
    return include == members.end() ? std::vector<std::string>()
                                    : files_in(file, (*include)->value);
  }

  bool includes_service(const std::string& file, const Value& include) {
    return std::ranges::any_of(files_in(file, include), [this](const std::string& one) {
      return !is_file(one) || (is_unlisted(one) && configures_service(one));
    });
  }

  // Returns true if a file that is not read could change the server. Any `include` could.
  bool configures_service(const std::string& file) {
    return std::ranges::any_of(top_level(file), [&](const Member* section) {
      const auto matters = [&](const Member& one) {
        if (section->key != "services") {
          return service_.uses(section->key, one.key) && !one.value.members.empty();
        }
        const bool is_mapping =
            one.value.type == Value::Type::object || one.value.type == Value::Type::null;
        const bool is_harmless =
            is_mapping && std::ranges::all_of(one.value.members, is_harmless_service_key);
        return !scripts_of(file, one).empty() || (one.key == name_ && !is_harmless);
      };
      return section->key == "include" || std::ranges::any_of(section->value.members, matters);
    });
  }

  // Returns the command line of a service of `file`, and the project's shell scripts that it names.
  std::string command_of(const std::string& file, const std::string& name) {
    static const RE2 script(R"(([^\s"';&|]+\.sh)\b)", RE2::Latin1);
    Errors ignored;  // Compose would not start such a service.
    ComposeService other({file}, name, files_, ignored);
    const std::string line =
        scalars_in(other.find("entrypoint")) + scalars_in(other.find("command"));

    std::string all = line, path;
    for (re2::StringPiece rest(line); RE2::FindAndConsume(&rest, script, &path);) {
      const ServerStart start{{}, {}, other.mounts(), "/" + other.text(other.find("working_dir"))};
      const Mount mount = start.locate(path);
      all += scalars_in(mount.content);
      if (is_file(mount.source)) all += " " + files_.text(mount.source, {}, ignored).value_or("");
    }
    return all;
  }

  // Returns the keys with which a service of `file` changes a running server.
  std::vector<const Member*> scripts_of(const std::string& file, const Member& service) {
    std::vector<const Member*> all;
    bool has_command = false;
    for (const Member& one : service.value.members) {
      const bool is_command =
          one.key == "command" || one.key == "entrypoint" || one.key == "extends";
      if (is_command && std::exchange(has_command, true)) continue;
      if (sets_config(is_command ? command_of(file, service.key) : scalars_in(&one.value))) {
        all.push_back(&one);
      }
    }
    return all;
  }

  void refuse_scripts(const std::string& file, const Member& services) {
    for (const Member& service : services.value.members) {
      for (const Member* one : scripts_of(file, service)) {
        refuse(*one, "services." + service.key + ".");
      }
    }
  }

  void refuse(const Member& member, const std::string& prefix) {
    if (mentioned_.nodes.contains(&member.value)) return;
    if (member.key == "include") {
      return errors_.add(
          member.origin,
          R"(Holdfast does not read include; name the saved output of docker compose config, )"
          R"(or add "!{}#include" to "config" if it leaves {} alone)",
          files_.name_of(member.origin.file), name_);
    }
    errors_.add(member.origin,
                R"({0:.60} can configure the server, and Holdfast does not read it; list the )"
                R"(directives that it sets in "config", if any, and add "!{1}#{2:.80}{0:.60}")",
                member.key, files_.name_of(member.origin.file), prefix);
  }

  ComposeService& service_;
  const std::string& name_;
  const std::vector<std::string>& listed_;
  const Mentioned& mentioned_;
  YamlFiles& files_;
  Errors& errors_;
};

// Returns true for a directive that can matter, and whose name no other program is likely to use.
bool is_telling_directive(const std::string& name) {
  static const RE2 common("timeout|user|include|quorum|save");
  return (find_directive(name) != nullptr && !RE2::FullMatch(name, common)) ||
         name == "rename-command";
}

// Also accepts the spellings that charts give to a directive, such as maxMemoryPolicy.
bool names_telling_directive(const std::string& key) {
  const auto letters = [](std::string name) {
    std::erase_if(name, boost::is_any_of("-_"));
    return boost::to_lower_copy(name);
  };
  static const std::set<std::string> spellings = [&] {
    std::set<std::string> all;
    for (const DirectiveInfo& one : known_directives()) {
      if (is_telling_directive(std::string(one.name))) all.insert(letters(std::string(one.name)));
    }
    return all;
  }();
  return is_telling_directive(key) || spellings.contains(letters(key));
}

// Returns the text of a scalar, or the scalars of a list with a line for each.
std::string lines_of(const Value& node) {
  std::string text = node.text;
  for (const Value& item : node.items) text += item.text + "\n";
  return text;
}

// Returns true if the node is a text or a list with a directive or a flag that can matter. Any such
// directive counts if the key is known to be for Redis.
bool holds_directive(const std::string& key, const Value& node) {
  static const RE2 for_redis(
      "extraFlags|commonConfiguration|configuration|(redis|valkey)(Config|\\.conf)"),
      directive(R"((?m)(?:^[ \t]*(?:sentinel +)?(\w[\w-]*)[ \t]+[^\s=:]|(?:^|[\s"'])--([\w-]+)))",
                RE2::Latin1),
      save_points(R"((?m)--save\s|^[ \t]*save +(["']{2}|"?\d+ \d))", RE2::Latin1);
  const std::string text = lines_of(node);
  std::string line, flag;
  for (re2::StringPiece rest(text); RE2::FindAndConsume(&rest, directive, &line, &flag);) {
    const std::string name = boost::to_lower_copy(line + flag);
    const bool is_for_redis = RE2::FullMatch(key, for_redis);
    if (is_for_redis ? !is_harmless_directive(name) : is_telling_directive(name)) return true;
  }
  return RE2::PartialMatch(text, save_points);
}

// What a value means in the usual charts for Redis.
enum class ChartSetting : std::uint8_t { none, no_volume, sentinels, other };

ChartSetting chart_setting(const std::string& path, const Value& node) {
  static const RE2 setting(
      R"((?s)(?:.*(?:redis|valkey)[^.]*\.)?(?:(?:master|primary|replica)\.)?(?:)"
      R"((persisten(?:ce|tVolume)\.(?:enabled=(?i:false|no?|off)|medium=Memory))|)"
      R"((sentinel\.enabled=(?i:true|y(?:es)?|on))|)"
      R"((?:master|primary)\.count=(?:[2-9]|\d\d+)|existingConfigmap=.+|)"
      R"(extraEnvVars\.\w+_(?:AOF_ENABLED|DISABLE_COMMANDS|RDB_POLICY)\.value=.*|)"
      R"(disableCommands\.\d+=(?i:eval|evalsha|wait|script|config|publish|subscribe|multi|watch)|)"
      R"(sentinel\.(?:quorum|downAfterMilliseconds|failoverTimeout|parallelSyncs)=.+))");
  std::string no_volume, sentinels;
  if (!RE2::FullMatch(path + "=" + node.text, setting, &no_volume, &sentinels)) {
    return ChartSetting::none;
  }
  if (!no_volume.empty()) return ChartSetting::no_volume;
  return sentinels.empty() ? ChartSetting::other : ChartSetting::sentinels;
}

}  // namespace

void check_compose_project(ComposeService& service, const std::string& name,
                           const std::vector<std::string>& listed, const Origin& origin,
                           const Mentioned& mentioned, YamlFiles& files, Errors& errors) {
  ComposeProject project(service, name, listed, mentioned, files, errors);
  project.check_keys();
  project.check_files(origin);
}

void check_other_keys(const std::string& file, const Mentioned& mentioned, YamlFiles& files,
                      Errors& errors) {
  const std::string name = files.name_of(file);
  const auto check = [&](const std::string& path, const std::string& key, const Value& node) {
    if (mentioned.nodes.contains(&node)) return false;
    const ChartSetting setting = chart_setting(path, node);
    if (holds_directive(key, node)) {
      errors.add(
          node.origin,
          R"({1} has a directive or a flag of Redis; if it is for this server, add "{0}#{1}" )"
          R"(to "config", and otherwise "!{0}#{1}")",
          name, path);
    } else if (setting == ChartSetting::sentinels && !mentioned.has_sentinels) {
      errors.add(node.origin,
                 R"({1} lets a replica take over; give the master "sentinels" and list its )"
                 R"(replicas, or add "!{0}#{1}" to "config" if it is for another server)",
                 name, path);
    } else if (setting == ChartSetting::no_volume) {
      errors.add(node.origin,
                 R"({1} lets a restart lose the data; add {{"appendonly": "no", "save": ""}} )"
                 R"(to "config" if it is for this server, and in any case "!{0}#{1}")",
                 name, path);
    } else if (setting == ChartSetting::other || sets_config(lines_of(node)) ||
               (names_telling_directive(key) && !node.text.empty())) {
      errors.add(node.origin,
                 R"({1} can configure the server, and Holdfast does not read it; list the )"
                 R"(directives that it sets in "config", if any, and add "!{0}#{1}")",
                 name, path);
    } else {
      return true;
    }
    return false;
  };
  visit_yaml_nodes(*files.documents(file, {}, errors), check);
}

}  // namespace holdfast::model
