// Servers: which server is behind each endpoint of a lock, and whether it may vote.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <holdfast/env.h>
#include <holdfast/redis_client.h>
#include <holdfast/time.h>

namespace holdfast {

// Two ways to reach one server, or one master that some Sentinel looks after.
bool same_server(const Endpoint& one, const Endpoint& other);
// Which of `nodes` are the same, for people; empty when all differ.
std::string find_duplicate_endpoint(const std::vector<Endpoint>& nodes);

// What a server says of itself.
struct ServerInfo {
  std::string run_id;  // another one after each start
  bool master = false;
  // By the seconds that its wall clock has begun since its start: up to one more than it was up.
  Duration uptime{};
};

// From the answers to INFO server and INFO replication; nothing when a field is missing.
std::optional<ServerInfo> read_info(std::string_view server, std::string_view replication);

// Whether that is the answer of a master to ROLE.
bool is_master_reply(const CallResult& role);

// Why a server's answers do not count.
enum class Objection : std::uint8_t {
  none,
  same_server,   // it answers behind an earlier endpoint too, and votes there
  not_a_master,  // what it holds may be older than what its master holds
  young,         // leases from before its start may last, of which it may know nothing
  unidentified,  // it does not say who it is
};

// A pure value: knows no clock and no network.
class Servers {
 public:
  explicit Servers(std::size_t endpoints) : servers_(endpoints) {}

  // The server behind `node` has said this by `now`. True when another one, or none, was known
  // there before.
  bool learn(std::size_t node, ServerInfo info, Instant now);
  // It refuses to say who it is.
  void refuse(std::size_t node, std::string text);

  // Against a vote of the server behind `node`, as far as it is known, at `now`. `oldest_lease`: no
  // lease of these nodes is older; nothing: neither age nor a refusal to say it matters.
  Objection objection(std::size_t node, std::optional<Duration> oldest_lease, Instant now) const;
  // The same for people.
  std::string describe(std::size_t node, Objection objection, Duration oldest_lease, Instant now,
                       std::string_view first_name) const;
  // The server that was found behind `node` in that life is there as far as is known, a master, and
  // says who it is.
  bool is_master(std::size_t node, std::uint64_t life) const {
    const Server& server = servers_[node];
    return life != 0 && server.life == life && server.master && server.refusal.empty();
  }
  // The endpoint at which the server behind `node` was seen first, of those where it is now.
  std::size_t first_seen_at(std::size_t node) const { return servers_[node].first_seen_at; }
  // Why the server behind `node` does not say who it is; empty when it does.
  const std::string& refusal(std::size_t node) const { return servers_[node].refusal; }
  // Grows whenever another server than before is found behind `node`; 0: none was yet.
  std::uint64_t life(std::size_t node) const { return servers_[node].life; }

 private:
  void find_first();

  struct Server {
    std::string run_id = {};
    std::string refusal = {};
    Instant up_since{};
    std::uint64_t life = 0;
    std::uint64_t seen = 0;  // its turn among all changes
    std::size_t first_seen_at = 0;
    bool master = true;
  };
  std::vector<Server> servers_;
  std::uint64_t changes_ = 0;
};

}  // namespace holdfast
