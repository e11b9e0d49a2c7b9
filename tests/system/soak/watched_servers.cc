#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <utility>
#include <variant>

#include "lockcore/src/redis/master_connection.h"
#include "lockcore/src/redis/scripts.h"
#include "scenarios/format/parse.h"
#include "scenarios/live/backends/redis/sentinels.h"
#include "scenarios/live/environment_failure.h"
#include "tests/system/soak/soaked_lock.h"
#include "tests/system/soak/spread.h"
#include "tests/system/soak/topology.h"

namespace holdfast::soak {

using live::host_now;
using scenario::Persistence;
using namespace std::chrono_literals;

namespace {

constexpr Duration kBetweenLooks = 20ms;
// For longer than a lease: who has the lock at the begin does not have it all the time.
constexpr Duration kHeldBack = 1200ms;
// Clients use a master for a second after a Sentinel has named it.
constexpr Duration kTrust = MasterConnection::kNamedFor + 200ms;

scenario::Scenario three_servers() {
  auto parsed = scenario::parse_text(R"({ "holdfast": 1, "name": "soak", "description": "x",
    "servers": { "n1": { "sentinels": 3, "down_after": "1s", "failover_timeout": "3s" },
                 "n2": { "replica_of": "n1" }, "n3": { "replica_of": "n1" } },
    "lock": { "nodes": ["n1"], "ttl": "1s" }, "clients": { "A": [ { "acquire": "k" } ] } })",
                                     "soak.json");
  return std::get<scenario::Scenario>(std::move(parsed));
}

class WatchedServers final : public Topology {
 public:
  explicit WatchedServers(const Ground& ground)
      : Topology(ground.seed),
        replicas_(static_cast<std::size_t>(ground.replicas)),
        scenario_(three_servers()),
        mesh_(proxy_, ground.folder) {
    const live::ServerBinary binary = live::find_server_binary();
    for (const auto& spec : scenario_.servers) {
      mesh_.add_server(spec.name, live::Traffic::replication);
    }
    for (const auto& name : scenario_.sentinels) mesh_.add_server(name, live::Traffic::commands);
    for (const auto& spec : scenario_.servers) {
      for (const auto& other : scenario_.servers) {
        if (spec.name != other.name) mesh_.link(spec.name, other.name);
      }
    }
    for (const auto& spec : scenario_.servers) {
      live::RedisOptions options;
      options.name = spec.name;
      options.folder = ground.folder / spec.name;
      live::configure_for_sentinel(spec, mesh_, options);
      servers_.push_back({spec.name, std::make_unique<live::RedisProcess>(binary, options)});
    }
    servers_[0].process->wait_for_replicas(2, 10s);
    sentinels_ = std::make_unique<live::Sentinels>(scenario_, mesh_, binary, ground.folder);
    master_ = scenario_.servers[0].name;
    for (const auto& name : scenario_.sentinels) opinions_.emplace_back(name, master_);
    strike_later();
  }

  std::vector<std::string> nodes() const override {
    std::string sentinels;
    for (const auto& name : scenario_.sentinels) {
      sentinels += sentinels.empty() ? "" : ",";
      sentinels += "127.0.0.1:" + std::to_string(mesh_.port(name));
    }
    return {"sentinel://" + sentinels + "/" + scenario_.servers[0].name};
  }
  void go_on() override {
    do_what_is_due(host_now());
    look();
  }
  std::vector<Upheaval> upheavals() const override { return upheavals_; }

 private:
  struct Server {
    std::string name;
    std::unique_ptr<live::RedisProcess> process;
    bool master_of = false;  // it has a master's data and gets all that is new
    bool grants = false;     // it calls itself a master and has the replicas that must confirm
    std::optional<Instant> killed = {};  // and not back yet
  };

  void strike_later() {
    later(host_now() + between(3s, 6s), [this] { strike(); });
  }
  void strike() {
    strike_later();
    const std::size_t lot = kills_ == 0 ? 9 : below(10);  // the master first
    if (lot == 0) return kill_sentinel(scenario_.sentinels[below(3)]);
    const auto is_victim = [&](const Server& server) {
      return server.process->is_responsive() && (server.name == master_) == (lot > 2);
    };
    const auto victim = std::find_if(servers_.begin(), servers_.end(), is_victim);
    if (victim == servers_.end()) return;
    if (victim->name != master_ || lot % 2 == 0) return kill(*victim);
    for (live::ProxyLink* link : links_to(*victim)) link->hold(live::Direction::to_client);
    later(host_now() + kHeldBack, [this, victim] { kill(*victim); });
  }
  std::vector<live::ProxyLink*> links_to(const Server& master) {
    std::vector<live::ProxyLink*> links;
    for (const Server& server : servers_) {
      if (server.name != master.name) links.push_back(&mesh_.link(server.name, master.name));
    }
    return links;
  }
  void kill(Server& server) {
    server.process->kill_hard();
    server.killed = host_now();
    server.master_of = server.grants = false;
    ++kills_;
    for (live::ProxyLink* link : links_to(server)) {
      if (link->counters().to_client.queued > 0) link->reset();  // what was held back is lost
      link->release(live::Direction::to_client);
    }
    if (server.name == master_) {
      for (Server& replica : servers_) hear_out(replica);
    } else if (Server& master = find(master_); master.process->is_responsive()) {
      spread_.may_have_reached(token_at(master));
    }
    // Soon enough, now and then, that nobody has noticed.
    const Duration dead = kills_ > 1 && below(3) == 0 ? between(300ms, 1500ms) : between(3s, 4s);
    later(host_now() + dead, [this, &server] { come_back(server); });
  }
  // What was on its way to the replica is there when it has seen the master's end.
  void hear_out(Server& replica) {
    if (!replica.master_of) return;
    const Instant patience = host_now() + 5s;
    while (replica.master_of) {
      look_at(replica);
      if (host_now() > patience) throw live::EnvironmentFailure(replica.name + " follows the dead");
    }
    spread_.reached(replica.name, token_at(replica));
  }
  void come_back(Server& server) {
    server.process->restart(Persistence::none, std::nullopt);
    if (server.name == master_) {
      upheavals_.push_back({*server.killed, *server.killed,
                            server.name + ", the master, lost its keys and was not missed"});
      spread_.begins_anew();
    } else {
      spread_.reached(server.name, 0);
    }
    server.killed.reset();
  }
  void kill_sentinel(const std::string& name) {
    live::RedisProcess* const sentinel = sentinels_->find(name);
    if (!sentinel->is_responsive()) return;
    sentinel->kill_hard();
    ++kills_;
    later(host_now() + between(1s, 3s),
          [sentinel] { sentinel->restart(Persistence::none, std::nullopt); });
  }

  void look() {
    const Instant now = host_now();
    if (now - looked_ < kBetweenLooks) return;
    if (const auto how = sentinels_->unexpected_exit()) throw live::EnvironmentFailure(*how);
    for (Server& server : servers_) {
      if (const auto how = server.process->unexpected_exit()) throw live::EnvironmentFailure(*how);
      if (server.process->is_responsive()) look_at(server);
    }
    for (auto& [sentinel, opinion] : opinions_) {
      if (sentinels_->find(sentinel)->is_responsive()) hear(sentinel, opinion, now);
    }
    if (now < agreed_ && find(replaced_).grants) both_grant();
    looked_ = now;
  }
  void look_at(Server& server) {
    const std::int64_t token = token_at(server);  // while it is a replica still, if it is one then
    const Reply role = server.process->call({"ROLE"});
    const bool is_master = role.elements.at(0).text == "master";
    server.grants = is_master && role.elements.at(2).elements.size() >= replicas_;
    server.master_of = !is_master && role.elements.at(3).text == "connected" &&
                       mesh_.name_at_port(std::to_string(role.elements.at(2).integer)) == master_;
    if (server.master_of) spread_.reached(server.name, token);
  }
  static std::int64_t token_at(Server& server) {
    return std::atoll(server.process->call({"GET", fence_key(kSoakedKey)}).text.c_str());
  }
  // The first that names another counts. Until the last one does, and for as long as clients trust
  // what they were told, some may ask the old master.
  void hear(const std::string& sentinel, std::string& opinion, Instant now) {
    const std::string named = sentinels_->reported_master(sentinel, scenario_.servers[0].name);
    if (!named.empty() && named != opinion) {
      opinion = named;
      if (named != master_) replace(named, now);
    }
    if (opinion != master_) agreed_ = now + kTrust;
  }
  void replace(const std::string& named, Instant now) {
    const std::optional<Instant> killed = find(master_).killed;
    Lost lost = spread_.taken_over_by(named);
    // Without WAIT nothing need be at any replica; what a master that lives on grants may be at
    // some.
    if (replicas_ == 0 || !killed) lost = {lost.above};
    const std::string what = fmt::format("{} had tokens up to {} when {} {}", named, lost.above,
                                         master_, killed ? "was killed" : "was replaced");
    upheavals_.push_back({killed.value_or(looked_), killed.value_or(now), what, lost});
    replaced_ = std::exchange(master_, named);
    both_.reset();
    agreed_ = now + kTrust;
    ++failovers_;
  }
  void both_grant() {
    if (!both_) {
      both_ = upheavals_.size();
      upheavals_.push_back({looked_, agreed_, replaced_ + " granted locks beside " + master_});
    }
    upheavals_[*both_].to = agreed_;
  }
  Server& find(const std::string& name) {
    return *std::find_if(servers_.begin(), servers_.end(),
                         [&](const Server& server) { return server.name == name; });
  }

  std::size_t replicas_;  // that confirm each grant
  scenario::Scenario scenario_;
  live::Proxy proxy_;
  live::Mesh mesh_;
  std::vector<Server> servers_;
  std::unique_ptr<live::Sentinels> sentinels_;
  std::string master_;
  std::vector<std::pair<std::string, std::string>> opinions_;  // sentinel, server
  std::vector<Upheaval> upheavals_;
  Spread spread_;
  std::string replaced_;             // the last master but one
  Instant agreed_{};                 // from then on nobody asks that one
  std::optional<std::size_t> both_;  // the upheaval of its being asked still
  Instant looked_{};
};

}  // namespace

std::unique_ptr<Topology> make_watched(const Ground& ground) {
  return std::make_unique<WatchedServers>(ground);
}

}  // namespace holdfast::soak
