#include "scenarios/src/worlds/serve/traffic_record.h"

#include <fmt/format.h>

#include <cerrno>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <system_error>

#include "reports/history/kind_names.h"

namespace holdfast::serve {
namespace {

using Json = nlohmann::ordered_json;

// Returns a JSON string, or an object such as {"hex":"fe01"} if `bytes` is not valid UTF-8.
Json bytes_to_json(std::string_view bytes) {
  try {
    Json text = bytes;
    static_cast<void>(text.dump());  // The library validates UTF-8 only when it serializes.
    return text;
  } catch (const Json::type_error&) {
    std::string hex;
    for (const char byte : bytes) hex += fmt::format("{:02x}", static_cast<unsigned char>(byte));
    return {{"hex", hex}};
  }
}

Json reply_to_json(const Reply& reply) {
  if (reply.is_nil()) return nullptr;
  if (reply.is_error()) return {{"error", bytes_to_json(reply.text)}};
  if (reply.type == Reply::Type::integer) return reply.integer;
  if (reply.type == Reply::Type::boolean) return reply.integer != 0;
  if (reply.type == Reply::Type::bulk || !reply.text.empty()) return bytes_to_json(reply.text);
  Json elements = Json::array();
  for (const Reply& element : reply.elements) elements.push_back(reply_to_json(element));
  return elements;
}

}  // namespace

TrafficRecord::TrafficRecord(const std::string& folder, const model::Scenario& scenario,
                             Cluster& cluster)
    : path_(folder + "/traffic.jsonl"), cluster_(cluster) {
  std::filesystem::create_directories(folder);
  std::filesystem::remove(path_);  // It may be a symbolic link.
  file_.open(path_, std::ios::binary | std::ios::trunc);
  if (!file_) throw std::system_error(errno, std::generic_category(), path_);
  const Json header{
      {"holdfast-traffic", 2}, {"scenario", scenario.name}, {"nodes", node_names(scenario)}};
  file_ << header << '\n';
}

void TrafficRecord::write(std::string_view kind, NodeId node, const Json& fields) {
  Json line{{"at", cluster_.now().time_since_epoch().count()}, {"kind", kind}};
  if (node != 0) line["node"] = cluster_.name(node);
  line.update(fields);
  file_ << line.dump() << '\n';
}

void TrafficRecord::on_connect(const Connection& client, NodeId node) {
  write("opened", node, {{"client", client.number()}, {"from", client.peer()}});
}

void TrafficRecord::on_disconnect(const Connection& client, NodeId node) {
  write("closed", node, {{"client", client.number()}});
}

void TrafficRecord::on_command(const Connection& client, NodeId node, const Command& command) {
  Json arguments = Json::array();
  for (std::size_t i = 0; i < command.size(); ++i) arguments.push_back(bytes_to_json(command[i]));
  write("command", node, {{"client", client.number()}, {"command", arguments}});
}

void TrafficRecord::on_reply(const Connection& client, NodeId node, const Reply& reply,
                             bool is_dropped) {
  write("reply", node,
        {{"client", client.number()}, {"reply", reply_to_json(reply)}, {"dropped", is_dropped}});
}

void TrafficRecord::add_event(const history::Event& event) {
  Json fields = Json::object();
  if (event.raw_a != 0) fields["a"] = event.raw_a;
  if (event.raw_b != 0) fields["b"] = event.raw_b;
  write(history::kind_name(event.kind), event.node, fields);
}

void TrafficRecord::add_fault(const std::string& text) {
  write("fault", 0, {{"text", bytes_to_json(text)}});
}

}  // namespace holdfast::serve
