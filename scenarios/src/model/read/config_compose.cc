#include "scenarios/src/model/read/config_compose.h"

#include <re2/re2.h>

#include <algorithm>
#include <boost/algorithm/string.hpp>
#include <set>

#include "scenarios/src/model/files/file_text.h"
#include "scenarios/src/model/read/compose_service.h"

namespace holdfast::model {
namespace {

struct Image {
  // Who wrote the entry point, which decides how the server gets its configuration.
  enum class Maker : std::uint8_t { unknown, official, stack, bitnami };
  Maker maker = Maker::unknown;
  std::string product = {};  // "redis", "valkey", or empty if the name does not tell.
  ImageRelease release = {};
};

Image read_image(ComposeService& service, Errors& errors) {
  static const RE2 form(R"((?:(.*)/)?(redis|valkey)(-stack|-stack-server)?(?::([^@/]*))?(@.*)?)"),
      library(R"(|(.*/)?library|[^/]*[.:][^/]*)"), bitnami(R"((.*/)?bitnami(legacy|secure)?)"),
      numbered(R"((\d+(?:\.\d+)?)(\.\d+)?(?:-.*)?)"),
      floating("|latest|alpine.*|bullseye|bookworm|trixie");
  const Value* const value = service.find("image");
  const std::string name = service.text(value);
  Image image{.release = {.origin = value == nullptr ? service.origin() : value->origin}};
  std::string owner, stack, tag, digest;
  // With `build`, the image is only the name of the result.
  if (service.find("build") != nullptr || !check_resolved({image.release.origin, name}, errors) ||
      !RE2::FullMatch(name, form, &owner, &image.product, &stack, &tag, &digest)) {
    return image;
  }

  const bool is_own = ("/" + owner).ends_with("/" + image.product);
  if (RE2::FullMatch(owner, bitnami)) {
    image.maker = Image::Maker::bitnami;
  } else if (is_own || RE2::FullMatch(owner, library)) {
    image.maker = stack.empty() ? Image::Maker::official : Image::Maker::stack;
  }

  // The third number of Redis Stack is not that of its server, and 7.4 is its last release.
  const bool is_valkey = image.product == "valkey";
  std::string series, patch;
  if (RE2::FullMatch(tag, numbered, &series, &patch)) {
    // A private image may have numbers of its own.
    static const RE2 of_release(R"([6-9](\.\d+)?)");
    if (image.maker == Image::Maker::unknown && !RE2::FullMatch(series, of_release)) return image;
    image.release.version = (is_valkey ? "valkey-" : "") + series + (stack.empty() ? patch : "");
  } else if (RE2::FullMatch(tag, floating) && digest.empty()) {
    image.release.version = stack.empty() ? newest_release(is_valkey) : "7.4";
    image.release.is_assumed = true;
  }
  return image;
}

// Builds the command line that an image's entry point builds.
class EntryPoint {
 public:
  EntryPoint(ComposeService& service, const Image& image, const ServerStart& config, Errors& errors)
      : service_(service), image_(image), config_(config), errors_(errors) {}

  CommandWords words() {
    const bool has_entry_point = service_.find("entrypoint") != nullptr;
    CommandWords all = service_.words("entrypoint");
    std::ranges::move(service_.words("command"), std::back_inserter(all));
    const bool is_default = all.empty() && !has_entry_point;
    const bool names_script = std::ranges::any_of(all, [](const CommandWord& one) {
      return one.text.find("docker-entrypoint.sh") != std::string::npos;
    });
    const bool adds_program =
        image_.maker == Image::Maker::official && (names_script || !has_entry_point);

    if (names_script || !has_entry_point) refuse_own_script();

    // Valkey's script appends these to the command that it runs, even if that is a shell.
    const bool has_extra = adds_program && image_.product == "valkey";
    const std::string extra = has_extra ? service_.environment(true)["VALKEY_EXTRA_FLAGS"] : "";
    if (!names_script) append(all, extra);
    const auto expand = [&](const std::string& script) {
      if (script.find('$') == script.npos) return script;
      // A missing env_file may only lack a password, unless a default would hide its absence.
      static const RE2 with_default(R"(\$\{\w+:?[-+])");
      return expand_variables(script,
                              service_.environment(RE2::PartialMatch(script, with_default)));
    };
    all = without_wrappers(std::move(all), expand, errors_);
    if (names_script) append(all, extra);

    using enum Image::Maker;
    if (image_.maker == stack && is_default) return of_stack();
    if (image_.maker == bitnami && !has_entry_point && (is_default || is_run_script(all))) {
      return of_bitnami(all);
    }
    if (!adds_program && !names_server_program(all) && errors_.empty()) {
      errors_.add(all.empty() ? service_.origin() : all.front().origin,
                  R"(Holdfast cannot tell how this service starts its server; give it a command )"
                  R"(that begins with redis-server, or name its redis.conf in "config")");
    }
    return all;
  }

 private:
  static bool is_run_script(const CommandWords& all) {
    static const RE2 script(R"((/opt/bitnami/scripts/(redis|valkey))?/run\.sh)");
    return !all.empty() && RE2::FullMatch(all.front().text, script);
  }

  void refuse_own_script() {
    static const RE2 scripts(R"(/usr/local/bin(/docker-entrypoint\.sh|/\w+-server)?/?|)"
                             R"(/entrypoint\.sh|/opt/bitnami/scripts(/.*)?)");
    for (const Mount& one : config_.mounts) {
      if (!RE2::FullMatch(one.target.native(), scripts)) continue;
      errors_.add(service_.origin(),
                  R"(the mount at {:.60} can change how the image starts its server; list the )"
                  R"(resulting directives in "config" instead of this service)",
                  one.target.native());
    }
  }

  // Appends the words of a variable. A shell splits it at spaces, and leaves its quotes alone.
  void append(CommandWords& all, const std::string& text) const {
    std::vector<std::string> parts;
    boost::split(parts, text, boost::is_space());
    for (const std::string& part : parts) {
      if (!part.empty()) all.push_back({service_.origin(), part});
    }
  }

  // Returns true also if the path is in a volume, into which Holdfast cannot look.
  bool has_file(const std::string& path) const {
    const Mount mount = config_.locate(path);
    return mount.target == path || is_file(mount.source) ||
           (!mount.target.empty() && mount.source.empty());
  }

  CommandWords of_stack() {
    CommandWords all;
    if (has_file("/redis-stack.conf")) append(all, "/redis-stack.conf");
    ShellVariables variables = service_.environment(true);
    append(all, "--dir " +
                    (variables["REDIS_DATA_DIR"].empty() ? "/data" : variables["REDIS_DATA_DIR"]));
    append(all, variables["REDIS_ARGS"]);
    return all;
  }

  // `command` is empty, or run.sh with further flags.
  CommandWords of_bitnami(const CommandWords& command) {
    const std::string prefix = boost::to_upper_copy(image_.product) + "_";
    ShellVariables variables = service_.environment(true);
    const auto take = [&](const std::string& name) {
      const auto node = variables.extract(prefix + name);
      return node.empty() ? std::string() : node.mapped();
    };
    const std::string base = "/opt/bitnami/" + image_.product, name = image_.product + ".conf";
    const std::string aof = take("AOF_ENABLED"), disabled = take("DISABLE_COMMANDS");

    CommandWords all;
    if (has_file(base + "/mounted-etc/" + name)) {
      append(all, base + "/mounted-etc/" + name);
    } else {
      append(all, "--appendonly " + (aof.empty() ? "yes" : aof) + " --save");
      append(all, "--dir /bitnami/" + image_.product + "/data");
      CommandWords commands;
      append(commands, boost::replace_all_copy(disabled, ",", " "));
      for (const CommandWord& one : commands) append(all, "--rename-command " + one.text + " x");
      const std::string overrides = base + "/mounted-etc/overrides.conf";
      if (has_file(overrides)) append(all, "--include " + overrides);
    }
    const std::string role = take("REPLICATION_MODE");
    if (role == "slave" || role == "replica") append(all, "--replicaof master 6379");
    const std::string tls = take("TLS_ENABLED");
    if (!tls.empty() && tls != "no" && tls != "false") append(all, "--tls-port 6379");
    append(all, take("EXTRA_FLAGS"));
    if (!command.empty()) all.insert(all.end(), command.begin() + 1, command.end());

    static const RE2 harmless(R"(\w*(PASSWORD|PORT|HOST|IP|USER|URL|DB|DATABASE|IO_THREADS))"
                              R"((_NUMBER|_FILE|_DO_READS|NAME)?|ALLOW_REMOTE_CONNECTIONS|)"
                              R"(RDB_POLICY_DISABLED|TLS_\w+)");
    for (const auto& [variable, value] : variables) {
      if (!variable.starts_with(prefix) || value.empty()) continue;
      if (RE2::FullMatch(variable.substr(prefix.size()), harmless)) continue;
      errors_.add(service_.origin(),
                  "Holdfast does not know what {:.60} does in this image; set the directive in "
                  "{}EXTRA_FLAGS instead",
                  variable, prefix);
    }
    if (has_file(base + "/etc/" + name) ||
        has_file(base + "/etc/" + image_.product + "-default.conf")) {
      errors_.add(service_.origin(),
                  "this image edits the files in {0}/etc; mount yours as {0}/mounted-etc/{1}", base,
                  name);
    }
    return all;
  }

  ComposeService& service_;
  const Image& image_;
  const ServerStart& config_;
  Errors& errors_;
};

}  // namespace

std::vector<std::string> compose_services(const Value& documents) {
  std::set<std::string> names;
  for (const Value& document : documents.items) {
    const Value* const services = document.find("services");
    if (services == nullptr) continue;
    for (const Member& one : services->members) names.insert(one.key);
  }
  return {names.begin(), names.end()};
}

std::vector<std::string> redis_services(const std::string& file, YamlFiles& files) {
  static const RE2 image(
      R"((^|/)(redis|valkey)(-stack|-stack-server|-cluster|-sentinel)?($|[:@]))"),
      program(R"((redis|valkey)-(server|sentinel))");
  constexpr std::size_t kMostServices = 500;  // Each one's .env is read again.
  Errors ignored;                             // They are reported for the service that is chosen.
  std::vector<std::string> names = compose_services(*files.documents(file, {}, ignored));
  if (names.size() > kMostServices) return {};
  std::erase_if(names, [&](const std::string& name) {
    ComposeService service({file}, name, files, ignored);
    const auto is_server = [](const auto& word) { return RE2::PartialMatch(word.text, program); };
    return !RE2::PartialMatch(service.text(service.find("image")), image) &&
           std::ranges::none_of(service.words("command"), is_server);
  });
  return names;
}

ServerStart read_compose_service(ComposeService& service, Errors& errors) {
  const Image image = errors.empty() ? read_image(service, errors) : Image();
  ServerStart config{{}, image.release, service.mounts()};
  const bool is_official = image.maker == Image::Maker::official;
  if (!is_official && image.maker != Image::Maker::unknown) config.working_folder = "/";
  // Of the images that Holdfast knows, only those of Redis up to 8.4 have a VOLUME.
  static const RE2 with_volume(R"([67](\..*)?|8\.[024](\..*)?)");
  if (is_official && RE2::FullMatch(image.release.version, with_volume)) {
    config.mounts.insert(config.mounts.begin(), {"/data"});
  }
  config.working_folder /= service.text(service.find("working_dir"));
  if (!errors.empty()) return config;

  const CommandWords words = EntryPoint(service, image, config, errors).words();
  if (!errors.empty()) return config;
  static_cast<ServerArguments&>(config) = read_server_arguments(words, errors);

  if (const Value* content = config.file ? config.locate(config.file->text).content : nullptr) {
    Value block = *content;
    block.text = service.text(content);
    std::vector<Directive> lines = directives_of_block(block, errors);
    for (Directive& one : lines) one.may_be_quoted = false;  // It may come from .env.
    config.flags.insert(config.flags.begin(), lines.begin(), lines.end());
    config.file.reset();
  }
  return config;
}

}  // namespace holdfast::model
