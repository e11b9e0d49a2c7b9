#include "reports/render/secrets.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <boost/algorithm/string/case_conv.hpp>
#include <boost/algorithm/string/replace.hpp>
#include <boost/algorithm/string/trim.hpp>
#include <boost/archive/iterators/base64_from_binary.hpp>
#include <boost/archive/iterators/transform_width.hpp>
#include <map>
#include <mutex>
#include <nlohmann/json.hpp>
#include <set>
#include <shared_mutex>
#include <sstream>

#include "reports/render/secret_search.h"

namespace holdfast::report {
namespace {

namespace fs = std::filesystem;

constexpr const char* kAnonymousMask = "***";
constexpr std::string_view kNamedMask = R"(\*\*\*[A-Za-z_][\w.]*\*\*\*)";
constexpr std::string_view kJsonString = R"re("((?:\\.|[^"\\\n])+)")re";
// The end of a setting's name. A plain "token" is no credential: locks use that word too.
constexpr std::string_view kCredentialName =
    R"((?i:password|passwd|secret|(?:\b|_)(?:pass|pwd|auth)|)"
    R"((?:api|access|secret)\W*_?key|(?:api|access|auth)\W*_?token))";

struct Secret {
  std::string value, mask;
  SecretSearch search{value};
};

// A member of "env" in a user's file.
struct FileVariable {
  std::string name, value, mask;
  std::shared_ptr<const RE2> member;  // Matches it in the text of a file. The group is its value.
};

std::shared_mutex secrets_mutex;            // Guards all of these.
std::vector<Secret> known_secrets;          // The longest is first, because it may contain another.
std::vector<FileVariable> file_variables;   // Those of the latest file are first.
std::set<fs::path> public_paths;            // They are absolute.
std::map<std::string, bool> short_secrets;  // By origin: whether it has been taken.

re2::StringPiece piece(std::string_view text) { return {text.data(), text.size()}; }

// Matches the password in a URL. What follows a port is none.
const RE2& url_password() {
  constexpr std::string_view kStart = R"(\d*[^\d\s/"',)@])";
  static const RE2 pattern(
      fmt::format(R"(://:([^\s"@]*/[^\s"@]*)@|)"  // Without a user or a host, it cannot be a port.
                  R"(://[^\s:/\["]*:(?:)"
                  R"((\d+|{0}[^\s/"]*)@|)"                       // People do not encode an "@",
                  R"(([^\d\s/"',)@${{][^\s"@]*)@|)"              // or a "/".
                  R"(({0}[^\s/"@]*?)(?:\.\.\.|\xE2\x80\xA6)))",  // It may be cut.
                  kStart),
      RE2::Latin1);
  return pattern;
}

// Returns the patterns for credentials that their context reveals. The group that matches has one.
std::array<const RE2*, 3> credential_patterns() {
  static const RE2 in_sql(R"((?i)(?:password|identified\s+by)[ =(]+'([^'\n]+)')", RE2::Latin1);
  static const RE2 in_json(fmt::format(R"re({}"\s*:\s*{})re", kCredentialName, kJsonString),
                           RE2::Latin1);
  return {&url_password(), &in_sql, &in_json};
}

// Returns the parts of `text` that the pattern takes for credentials, in order.
std::vector<std::string_view> credentials_in(std::string_view text, const RE2& pattern) {
  std::vector<std::string_view> all;
  std::array<re2::StringPiece, 5> groups;
  for (std::size_t at = 0; pattern.Match(piece(text), at, text.size(), RE2::UNANCHORED,
                                         groups.data(), static_cast<int>(groups.size()));) {
    at = static_cast<std::size_t>(groups[0].data() - text.data()) + groups[0].size();
    for (const re2::StringPiece& group : std::span(groups).subspan(1)) {
      if (!group.empty()) all.emplace_back(group.data(), group.size());
    }
  }
  return all;
}

void add_secret(const std::string& name, const std::string& value) {
  // The program's name marks a file as a report.
  if (value.size() < kShortestSecret || boost::to_lower_copy(value) == "holdfast") return;
  if (std::ranges::count(known_secrets, value, &Secret::value) > 0) return;
  known_secrets.push_back({value, name.empty() ? kAnonymousMask : "***" + name + "***"});
}

std::string name_of_part(const std::string& name, const std::string& part) {
  return name.empty() ? "" : name + "." + part;
}

// Adds the digits of base64 that depend only on the value, for each place that it can have in a
// group of three bytes. So it is also found within a longer text, such as "user:password".
void add_base64(const std::string& value) {
  using namespace boost::archive::iterators;
  using Encoder = base64_from_binary<transform_width<const char*, 6, 8>>;
  for (const std::size_t before : {0U, 1U, 2U}) {
    const std::string bytes = std::string(before, '\0') + value;
    std::string digits(Encoder(bytes.data()), Encoder(bytes.data() + bytes.size()));
    digits.resize(bytes.size() * 8 / 6);
    digits.erase(0, (before * 8 + 5) / 6);
    add_secret("", digits);
    std::ranges::replace(digits, '+', '-');  // This is the alphabet for URLs.
    std::ranges::replace(digits, '/', '_');
    add_secret("", digits);
  }
}

// Adds a value, its base64, and the forms that reports give to binary data and to names in SQL.
void add_value(const std::string& name, const std::string& value) {
  const std::size_t before = known_secrets.size();
  add_secret(name, value);
  if (known_secrets.size() == before) return;

  std::string hexadecimal;
  for (const char c : value) hexadecimal += fmt::format("{:02x}", static_cast<unsigned char>(c));
  add_secret(name_of_part(name, "hex"), hexadecimal);
  add_secret(name_of_part(name, "lower"), boost::to_lower_copy(value));
  add_base64(value);
}

// Adds a value, or else notes its `origin` for take_short_secrets().
void add_or_note(const std::string& name, const std::string& value, const std::string& origin) {
  if (!value.empty() && value.size() < kShortestSecret) short_secrets.try_emplace(origin, false);
  add_value(name, value);
}

// Undoes the percent-encoding of a URL.
std::string percent_decoded(std::string text) {
  static const RE2 escape("%([[:xdigit:]]{2})");
  for (std::size_t at = 0; (at = text.find('%', at)) != text.npos; ++at) {
    unsigned byte = 0;
    if (RE2::FullMatch(text.substr(at, 3), escape, RE2::Hex(&byte))) {
      text.replace(at, 3, 1, static_cast<char>(byte));
    }
  }
  return text;
}

// Returns the credential that a program gets from what the pattern has matched.
std::string credential_value(std::string_view match, const RE2& pattern) {
  return &pattern == &url_password() ? percent_decoded(std::string(match)) : std::string(match);
}

// Adds the credentials in `text`, because a program may print one without its context. Skips one
// that the text also has in the open, as in "postgres://postgres:postgres@db".
void add_credentials(const std::string& name, std::string_view text, const std::string& origin) {
  int number = 0;
  for (const RE2* pattern : credential_patterns()) {
    for (const std::string_view one : credentials_in(text, *pattern)) {
      if (text.substr(0, static_cast<std::size_t>(one.data() - text.data())).find(one) !=
          text.npos) {
        continue;
      }
      add_or_note(name_of_part(name, fmt::format("password{}", ++number)),
                  credential_value(one, *pattern), origin);
    }
  }
}

// Adds the members of each "env" in `value`. `counts` has how many of each name the file has had.
void add_file_variables(const nlohmann::json& value, std::map<std::string, int>& counts) {
  static const RE2 other_character(R"(\W)", RE2::Latin1);
  if (!value.is_structured()) return;
  for (const auto& [key, member] : value.items()) {
    if (key != "env" || !member.is_object()) {
      add_file_variables(member, counts);
      continue;
    }
    for (const auto& [name, text] : member.items()) {
      if (!text.is_string() || has_named_mask(text.get<std::string>())) continue;
      std::string word = name;
      RE2::GlobalReplace(&word, other_character, "_");
      if (const int number = ++counts[word]; number > 1) word += fmt::format(".{}", number);
      const auto pattern = std::make_shared<const RE2>(
          fmt::format(R"re("{}"\s*:\s*{})re", RE2::QuoteMeta(name), kJsonString), RE2::Latin1);
      file_variables.insert(file_variables.begin(),
                            {name, text, "***env." + word + "***", pattern});
    }
  }
}

void sort_secrets() {
  std::ranges::stable_sort(known_secrets, std::greater(),
                           [](const Secret& one) { return one.value.size(); });
}

// Replaces `parts`, which are views of `text` in order.
std::string with_masks(std::string_view text, const std::vector<std::string_view>& parts,
                       const auto& mask_of) {
  std::string out;
  const auto* rest = text.begin();
  for (const std::string_view part : parts) {
    out.append(rest, part.begin()).append(mask_of(part));
    rest = part.end();
  }
  return out.append(rest, text.end());
}

// Returns `part`, which is a view of `text`, with what surrounds it up to the nearest `ends`.
std::string_view word_around(std::string_view text, std::string_view part, std::string_view ends) {
  const auto at = static_cast<std::size_t>(part.data() - text.data());
  const std::size_t begin = text.substr(0, at).find_last_of(ends) + 1;  // npos gives 0.
  return text.substr(begin, text.find_first_of(ends, at + part.size()) - begin);
}

// Returns true if `part` is in the path of a project's file, or of one that is named after a public
// path. Such a path must work, and its name shows the value anyway.
bool is_in_path(std::string_view text, std::string_view part) {
  static const RE2 like_path(R"(/|\.\w)", RE2::Latin1);
  const std::string_view word = word_around(text, part, " \t\n\"'`()<>:=,");
  if (!RE2::PartialMatch(piece(word), like_path) || word.starts_with("//")) return false;

  std::error_code missing;
  const fs::path here = fs::current_path(missing);
  return std::ranges::any_of(public_paths, [&](const fs::path& path) {
    if (word.starts_with('/')) {
      const std::size_t at = path.native().find(part);
      if (at != word.npos && word.starts_with(path.native().substr(0, at + part.size()))) {
        return true;
      }
    }
    const fs::path folder = fs::is_directory(path, missing) ? path : path.parent_path();
    return path.lexically_proximate(here).native().find(part) != word.npos ||
           (!word.starts_with('/') && fs::exists(folder / word, missing));
  });
}

// A text can be masked twice, as when it is wrapped and then printed.
bool is_in_mask(std::string_view text, std::string_view part) {
  const std::string mask = fmt::format("***{}***", word_around(text, part, "*"));
  return std::ranges::count(known_secrets, mask, &Secret::mask) +
                 std::ranges::count(file_variables, mask, &FileVariable::mask) >
             0 &&
         text.find(mask) != text.npos;
}

std::string without_known(std::string text) {
  for (const Secret& secret : known_secrets) {
    std::vector<std::string_view> parts = secret.search.find_all(text);
    std::erase_if(parts, [&](std::string_view part) {
      return is_in_mask(text, part) || (part == secret.value && is_in_path(text, part));
    });
    if (parts.empty()) continue;
    text = with_masks(text, parts, [&](std::string_view part) {
      return part == secret.value ? secret.mask : kAnonymousMask;
    });
  }
  return text;
}

// Returns the mask for a credential in a text whose known secrets are masked.
std::string mask_in_context(std::string_view credential) {
  static const RE2 named{std::string(kNamedMask)};
  return RE2::FullMatch(piece(credential), named) ? std::string(credential) : kAnonymousMask;
}

std::string without_secrets(std::string_view text) {
  std::string out = without_known(std::string(text));
  for (const RE2* pattern : credential_patterns()) {
    if (!RE2::PartialMatch(out, *pattern)) continue;
    out = with_masks(out, credentials_in(out, *pattern), mask_in_context);
  }
  if (out.find('"') == out.npos) return out;
  for (const FileVariable& variable : file_variables) {
    std::vector<std::string_view> values = credentials_in(out, *variable.member);
    std::erase_if(values, [&](std::string_view one) {
      return nlohmann::json::parse(fmt::format(R"("{}")", one), nullptr, false) != variable.value;
    });
    out = with_masks(out, values, [&](std::string_view) { return variable.mask; });
  }
  return out;
}

}  // namespace

void add_secrets(const Variables& variables, std::span<const std::string> arguments) {
  const std::unique_lock lock(secrets_mutex);
  for (const auto& [name, value] : variables) {
    const std::string origin = name.empty() ? "the server's password" : name;
    if (value.find('\n') == value.npos) add_or_note(name, boost::trim_copy(value), origin);

    // Output is masked line by line.
    std::istringstream lines(value);
    int number = 0;
    for (std::string line; std::getline(lines, line);) {
      add_value(number++ == 0 ? name : name_of_part(name, std::to_string(number)),
                boost::trim_copy(line));
    }
    add_credentials(name, value, "a password in " + origin);
  }

  static const RE2 assignment(fmt::format(R"re({}="?(.*?)"?$)re", kCredentialName), RE2::Latin1);
  const std::string origin = "a password in the command";
  for (const std::string& argument : arguments) {
    std::string value;
    const bool is_assigned = RE2::PartialMatch(argument, assignment, &value);
    if (is_assigned && !value.starts_with(kAnonymousMask)) add_or_note("", value, origin);
    add_credentials("", argument, origin);
  }
  sort_secrets();
}

void add_secrets_of_file(const fs::path& file, std::string_view text) {
  add_public_path(file);
  const std::unique_lock lock(secrets_mutex);
  const std::string rest = without_secrets(text);
  for (const RE2* pattern : credential_patterns()) {
    for (const std::string_view one : credentials_in(text, *pattern)) {
      const bool is_public = rest.find(one) != rest.npos || one.starts_with(kAnonymousMask);
      if (is_public) continue;
      add_or_note("", credential_value(one, *pattern), "a password in " + file.string());
    }
  }
  sort_secrets();

  // No file has an "env" this deep. The limit bounds the recursion.
  const auto is_shallow = [](int depth, auto, const auto&) { return depth < 8; };
  std::map<std::string, int> counts;
  add_file_variables(
      nlohmann::json::parse(text, is_shallow, /*allow_exceptions=*/false, /*ignore_comments=*/true),
      counts);
}

void add_public_path(const fs::path& path) {
  const std::unique_lock lock(secrets_mutex);
  std::error_code ignored;
  public_paths.insert(fs::absolute(path, ignored));
}

std::vector<std::string> take_short_secrets() {
  const std::unique_lock lock(secrets_mutex);
  std::vector<std::string> origins;
  for (auto& [origin, is_taken] : short_secrets) {
    if (!std::exchange(is_taken, true)) origins.push_back(origin);
  }
  return origins;
}

std::string masked(std::string_view text) {
  const std::shared_lock lock(secrets_mutex);
  return without_secrets(text);
}

std::string masked_member(std::string_view name, std::string_view value) {
  static const RE2 of_credential(fmt::format("{}$", kCredentialName), RE2::Latin1);
  const std::string shown = masked(value);
  const bool is_credential = !value.empty() && RE2::PartialMatch(piece(name), of_credential);
  return is_credential ? mask_in_context(shown) : shown;
}

std::optional<std::string> mask_of_file_variable(std::string_view name, std::string_view value) {
  const std::shared_lock lock(secrets_mutex);
  for (const FileVariable& variable : file_variables) {
    if (variable.name == name && variable.value == value) return variable.mask;
  }
  return std::nullopt;
}

std::string unmasked(std::string text, std::string (*encode)(const std::string&)) {
  const std::shared_lock lock(secrets_mutex);
  const auto undo = [&](const auto& one) {
    if (one.mask == kAnonymousMask) return;
    boost::replace_all(text, one.mask, encode == nullptr ? one.value : encode(one.value));
  };
  std::ranges::for_each(known_secrets, undo);
  std::ranges::for_each(file_variables, undo);
  return text;
}

bool has_named_mask(std::string_view text) {
  static const RE2 named{std::string(kNamedMask), RE2::Latin1};
  return RE2::PartialMatch(piece(text), named);
}

}  // namespace holdfast::report
