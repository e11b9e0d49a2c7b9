// Writes every command, reply and node event to a file as JSON lines. Node events use the fields
// of history files (reports/read/history_json.h). scenarios/docs/serve.md lists the other kinds.
#pragma once

#include <fstream>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

#include "scenarios/src/worlds/serve/connection.h"

namespace holdfast::serve {

class TrafficRecord {
 public:
  // Creates `folder` and traffic.jsonl in it. Throws std::system_error on failure.
  TrafficRecord(const std::string& folder, const model::Scenario& scenario, Cluster& cluster);

  void on_connect(const Connection& client, NodeId node);
  void on_command(const Connection& client, NodeId node, const Command& command);
  void on_reply(const Connection& client, NodeId node, const Reply& reply, bool is_dropped);
  void on_disconnect(const Connection& client, NodeId node);

  void add_event(const history::Event& event);
  void add_fault(const std::string& text);
  bool flush() { return file_.flush().good(); }  // Returns false if any write has failed.
  const std::string& path() const { return path_; }

 private:
  void write(std::string_view kind, NodeId node, const nlohmann::ordered_json& fields);

  std::string path_;
  std::ofstream file_;
  Cluster& cluster_;
};

}  // namespace holdfast::serve
