#include "scenarios/live/client/client_protocol.h"

#include <charconv>
#include <nlohmann/json.hpp>

namespace holdfast::live {

namespace {

// Removes the next tab-separated field from `rest` and returns it.
std::string_view next_field(std::string_view& rest) {
  const auto tab = rest.find('\t');
  const std::string_view field = rest.substr(0, tab);
  rest = tab == std::string_view::npos ? std::string_view() : rest.substr(tab + 1);
  return field;
}

template <class Number>
bool read_number(std::string_view& rest, Number& number) {
  const std::string_view field = next_field(rest);
  const auto [stop, error] = std::from_chars(field.data(), field.data() + field.size(), number);
  return error == std::errc() && stop == field.data() + field.size();
}

}  // namespace

std::string to_line(const ClientLine& line) {
  std::string text = std::to_string(line.at);
  for (const std::int64_t number :
       {static_cast<std::int64_t>(line.kind), static_cast<std::int64_t>(line.grant), line.raw_a,
        line.raw_b}) {
    text += '\t';
    text += std::to_string(number);
  }
  return text + '\t' + line.resource + '\t' + line.token + '\n';
}

std::optional<ClientLine> parse_client_line(std::string_view line) {
  ClientLine parsed;
  unsigned kind = 0;
  const bool numbers = read_number(line, parsed.at) && read_number(line, kind) &&
                       read_number(line, parsed.grant) && read_number(line, parsed.raw_a) &&
                       read_number(line, parsed.raw_b);
  if (!numbers || kind > static_cast<unsigned>(history::Kind::run_ended)) return std::nullopt;
  parsed.kind = static_cast<history::Kind>(kind);
  parsed.resource = next_field(line);
  parsed.token = next_field(line);
  return parsed;
}

std::string to_json_line(const ClientConfig& config) {
  nlohmann::json addresses = nlohmann::json::array();
  for (const auto& address : config.addresses) {
    addresses.push_back({{"name", address.name}, {"host", address.host}, {"port", address.port}});
  }
  const nlohmann::json json = {{"text", config.scenario_text}, {"file", config.scenario_file},
                               {"scale", config.scale},        {"client", config.client},
                               {"actor", config.actor},        {"incarnation", config.incarnation},
                               {"start_at", config.start_at},  {"key_prefix", config.key_prefix},
                               {"addresses", addresses}};
  return json.dump() + '\n';
}

std::optional<ClientConfig> parse_client_config(std::string_view line) {
  const auto json = nlohmann::json::parse(line, nullptr, false);
  if (json.is_discarded() || !json.is_object()) return std::nullopt;
  ClientConfig config;
  config.scenario_text = json.value("text", "");
  config.scenario_file = json.value("file", "");
  config.scale = json.value("scale", 1.0);
  config.client = json.value("client", "");
  config.actor = json.value("actor", history::ActorId{0});
  config.incarnation = json.value("incarnation", 1U);
  config.start_at = json.value("start_at", std::int64_t{0});
  config.key_prefix = json.value("key_prefix", "");
  for (const auto& address : json.value("addresses", nlohmann::json::array())) {
    config.addresses.push_back({address.value("name", ""), address.value("host", ""),
                                address.value("port", std::uint16_t{0})});
  }
  return config;
}

}  // namespace holdfast::live
