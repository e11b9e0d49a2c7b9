// The record of one run: its events and the configuration that the checker needs.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "reports/history/claim.h"
#include "reports/history/event.h"

namespace holdfast::history {

// A table of interned strings. Id 0 is the empty string. Ids follow the order of first use.
class Names {
 public:
  Names() : names_{std::string()} {}
  std::uint32_t intern(std::string_view name);      // Returns the id, adding the name if new.
  std::uint32_t find(std::string_view name) const;  // Returns 0 for an unknown name.
  const std::string& operator[](std::uint32_t id) const { return names_[id]; }
  std::uint32_t size() const { return size_; }
  void truncate(std::uint32_t size);  // Removes all names whose id is `size` or greater.
  friend bool operator==(const Names& a, const Names& b);

 private:
  struct Slot {
    std::uint32_t hash = 0;
    std::uint32_t id = 0;  // 0 if the slot is free.
  };
  std::size_t slot_of(std::string_view name, std::uint32_t hash) const;
  void rehash(std::size_t slots);

  std::vector<Slot> slots_ = std::vector<Slot>(16);  // A hash table that is at most half full.
  std::vector<std::string> names_;  // Entries beyond size_ are kept to reuse their memory.
  std::uint32_t size_ = 1;
};

// Returns the name of a token: the bytes themselves if they are printable ASCII, and otherwise
// their hexadecimal digits in lower case.
std::string token_text(std::string_view bytes);

// Returns a value as messages show it, in printable ASCII. A value that may be a random token
// becomes a digest, as in "<#1a2b3c4d>". Different values thus look different, and no part of a
// secret shows.
std::string value_text(std::string_view bytes);
// Returns the values in a message's text that have such a digest, in order.
std::vector<std::string> digests_in(std::string_view text);

// The kinds of events that the run was able to record. Checks that need others are not checked.
struct Evidence {
  bool server_keys = true;  // key_* events cover every change of every lock key.
  bool handle = true;       // Clients record valid_until_reached and loss_notified.
  bool resource = true;     // access_executed events cover every access, in order.
  std::string key_gap = "no record of the servers' keys";  // The reason if `server_keys` is false.

  // Marks the key events as unreliable. Keeps the first reason.
  void add_key_gap(std::string_view reason) {
    if (server_keys) key_gap = reason;
    server_keys = false;
  }
  friend bool operator==(const Evidence&, const Evidence&) = default;
};

// What an acquire does while another client holds the lock.
enum class Waiting : std::uint8_t {
  undeclared,  // The driver does not say. The checker assumes whichever excuses the lock.
  limited,     // It retries until its `wait` has passed.
  once,        // It fails at once.
  unlimited,   // It blocks until it gets the lock.
};
// The words in files and handshakes.
inline constexpr std::array<std::string_view, 4> kWaitingNames = {"", "limited", "once",
                                                                  "unlimited"};

// What one client's lock promises, and what it records. The checker and the classifier know a lock
// only through this. The default value claims nothing. worlds::claims_of() fills it in.
struct LockClaims {
  Claim claim = Claim::none;
  Waiting waiting = Waiting::undeclared;

  // The history has the lock's attempts, renewals and cleanup, and the token of every attempt.
  // Otherwise it has only calls, results, deadlines and losses.
  bool records_requests = false;
  bool records_crashes = false;  // The history shows if an uncaught error ends the process.

  // Each of these promises holds under every fault, unless its comment names a particular fault.
  bool answers_held = false;          // held() is false once the lease has ended.
  bool cleans_up = false;             // The key of a failed request is removed before its TTL ends.
  bool survives_clock_steps = false;  // A step of the client's wall clock does no harm.
  bool delays_restarted = false;  // A restarted node cannot vote until its lost leases have ended.
  std::int64_t tolerated_drift_ppm = 0;  // Between the clocks of a client and a server.

  bool signals_loss = false;  // The lock can interrupt a holder whose lease is lost.
  bool can_extend = false;
  bool can_fence = false;  // The lock can issue fencing tokens.

  bool keyless = false;           // The lock is not stored in a key, so keys are no evidence.
  bool plain_keys = false;        // The key has the lock's name, and its value is the token.
  std::string stored_at = {};     // Otherwise the declared keys, or empty. See key_patterns().
  bool inverts_watchdog = false;  // The client has the opposite of LockSetup::watchdog.

  // Returns true if the lock follows its leases and ends them by itself when they expire or are
  // lost.
  bool tracks_leases() const { return claim == Claim::handle; }
  friend bool operator==(const LockClaims&, const LockClaims&) = default;
};

// Splits LockClaims::stored_at into its patterns, such as "lock:$key". Commas separate several, of
// which a holder needs a majority. Returns nothing unless each has $key as its only variable.
std::vector<std::string> key_patterns(std::string_view stored_at);

struct LockSetup {
  ResourceId resource = 0;
  std::vector<NodeId> nodes;  // The addresses: one initial master per replication group.
  std::uint32_t quorum = 1;
  Nanos ttl = 0;
  Nanos request_timeout = 0;
  Nanos poll = 0;           // The longest delay between two attempts of a waiter.
  int replicas = 0;         // The number of replica acknowledgements that an acquire needs.
  Nanos restart_delay = 0;  // How long a restarted node is excluded from the quorum.
  Nanos min_hold = 0;       // A released key may remain until this long after the acquire.
  bool watchdog = false;
  std::vector<ResourceId> guards;  // The guarded resources. Empty means `resource` itself.
  // Locks with the same nonzero group are acquired together by some acquire_all step.
  std::uint32_t group = 0;
  std::uint32_t permits = 1;  // How many clients may hold the lock at once.
  bool has_readers = false;   // Some step acquires it as a read lock.
  // The keys on the servers that turned out to store the lock. Empty for LockClaims::plain_keys.
  std::vector<std::string> keys = {};
  std::uint32_t keys_needed = 1;  // How many of them a holder needs on a node.

  bool is_shared() const { return permits > 1 || has_readers; }
  friend bool operator==(const LockSetup&, const LockSetup&) = default;
};

// The application-level checks that a scenario declares for a guarded resource.
struct DataChecks {
  ResourceId resource = 0;
  std::int64_t start = 0;                          // The value before the first write.
  std::set<std::string, std::less<>> checks = {};  // Names, such as "oversold".
  friend bool operator==(const DataChecks&, const DataChecks&) = default;
};

struct NodeSetup {
  NodeId node = 0;
  NodeId replica_of = 0;
  bool guarded = false;  // The node stores guarded resources instead of locks.
  friend bool operator==(const NodeSetup&, const NodeSetup&) = default;
};

// A client whose lock is an external library.
struct DriverSetup {
  ActorId client = 0;
  LockClaims claims = {.records_crashes = true};
  std::string description = {};  // The driver's name, versions and options.
  friend bool operator==(const DriverSetup&, const DriverSetup&) = default;
};

// A client that is a thread or task in the process of another client. The two share one instance of
// the lock library and its connections.
struct Caller {
  ActorId client = 0;
  ActorId process = 0;  // The first client of the process. It has no entry of its own.
  friend bool operator==(const Caller&, const Caller&) = default;
};

// Where a history was recorded.
enum class World : std::uint8_t {
  unknown,
  sim,
  live,
};
// The words in files and reports.
inline constexpr std::array<std::string_view, 3> kWorldNames = {"", "sim", "live"};
inline std::string world_name(World world) {
  return std::string(kWorldNames[static_cast<std::size_t>(world)]);
}

struct Setup {
  std::string scenario;
  World world = World::unknown;
  std::string server =
      {};  // The real servers' version, such as "Redis 7.0.15". Empty if simulated.
  std::uint64_t seed = 0;
  Nanos until = 0;
  double scale = 1.0;
  std::vector<LockSetup> locks;
  std::vector<NodeSetup> nodes;
  std::vector<ResourceId> guarded;
  std::vector<DataChecks> workloads;
  std::vector<ActorId> clients;  // In the order of the scenario file.
  std::vector<Caller> callers = {};
  std::vector<bool> fault_unconditional;  // For each fault, whether it must take effect.
  Nanos slack = 0;                        // The tolerance that live runs add to time bounds.
  // True if network latency alone cannot cause a timeout, so an uncontended acquire must succeed.
  bool low_latency = false;
  Nanos slowest_round_trip = 0;  // Without a fault. Only a simulation knows it.
  bool replicas_lag = false;     // WAIT can time out although no event shows a fault.
  // A request may depend on a server that it does not go to, as with WAIT or in a Redis Cluster.
  bool needs_all_servers = false;
  bool checks_handover = false;  // Enables the check slow-handover, which is off by default.
  Evidence evidence;
  // The claims of every client that is not in `drivers`.
  LockClaims claims = {.claim = Claim::handle,
                       .waiting = Waiting::limited,
                       .records_requests = true,
                       .plain_keys = true};
  std::vector<DriverSetup> drivers = {};
  // Not empty if the clients are the programs of an application. Only the checks listed here run.
  std::set<std::string, std::less<>> application = {};

  bool is_application() const { return !application.empty(); }
  bool has_child_processes() const { return is_application() || !drivers.empty(); }
  // Returns the first client of the process that `client` runs in. Usually that is `client` itself.
  ActorId process_of(ActorId client) const {
    const auto caller = std::ranges::find(callers, client, &Caller::client);
    return caller == callers.end() ? client : caller->process;
  }
  const DriverSetup* driver_of(ActorId client) const {
    for (const DriverSetup& driver : drivers) {
      if (driver.client == client) return &driver;
    }
    return nullptr;
  }
  const LockClaims& claims_of(ActorId client) const {
    const DriverSetup* const driver = driver_of(client);
    return driver != nullptr ? driver->claims : claims;
  }
  // Returns true if `claim`, a member or predicate of LockClaims, is true for every lock in use.
  bool all_claim(auto claim) const {
    return std::invoke(claim, claims) && std::ranges::all_of(drivers, claim, &DriverSetup::claims);
  }
  friend bool operator==(const Setup&, const Setup&) = default;
};

// Who sent a command. worlds/common/senders.h decides that once, and nothing guesses it later.
struct Sender {
  ActorId caller = 0;  // 0 means unknown.
  SentBy work = SentBy::unknown;
  GrantId grant = 0;  // The acquire that the call belongs to. 0 means unknown.

  bool is_call() const { return work != SentBy::unknown && work != SentBy::background; }
  friend bool operator==(const Sender&, const Sender&) = default;
};
// What a simulation has seen of a command's sender.
enum class Witness : std::uint8_t {
  none,
  call,     // The process was reacting to the start of this call, and to nothing else.
  reply,    // It was reacting to data from a server.
  context,  // Its host has found the sender in a context, which other work may have inherited.
  thread,   // The call's own thread or task has sent it.
};
// The words in files and reports.
inline constexpr std::array<std::string_view, 7> kSentByNames = {
    "unknown", "acquire", "re-enter", "extend", "held()", "release", "background"};
inline std::string_view name(SentBy work) { return kSentByNames.at(static_cast<unsigned>(work)); }

// What a whole command or script did to one key, as the server reported it.
struct KeyChange {
  std::string key;
  bool existed = false, exists = false;  // Before and after the command.
  bool is_replaced = false;              // The command stored a string over an earlier one.
  // Who had written the key's content, before and after. 0 means several callers, or unknown.
  ActorId old_writer = 0, writer = 0;
  Nanos deadline = kNoTtl;
  friend bool operator==(const KeyChange&, const KeyChange&) = default;
};

// A command, a reply or a replicated write. Timelines and explanations show messages, but the
// checker does not read their contents. A live run has only the commands that ran, without arrival
// or reply.
struct Message {
  Nanos sent = 0;
  Nanos arrived = -1;  // When it reached the host, or the replica applied it. -1 means never.
  ActorId client = 0;
  NodeId master = 0;  // Replaces `client` in a message to a replica.
  NodeId node = 0;
  bool is_reply = false;  // It goes from `node` to `client`.
  bool overdue = false;   // It had not arrived after the network's longest normal latency.
  std::string text = {};  // Shortened. A script or its hash is written as <script>.

  // What became of a client's command. -1 means never, or unknown.
  Nanos ran = -1;                       // For a command that blocked, its last execution.
  Nanos answered = -1;                  // When the reply reached the client's host.
  bool writes = false;                  // It is a write command, or it called one.
  std::string script = {};              // The shortened source of the script, if it is known.
  std::vector<std::string> calls = {};  // What its script or transaction ran: "GET job -> nil".
  std::string reply = {};               // Empty if there was none.
  bool failed = false;                  // The reply is an error.
  std::uint32_t number = 0;             // The Event::command of its effects.
  Sender sender = {};
  Witness witness = Witness::none;
  std::vector<KeyChange> changes = {};
  friend bool operator==(const Message&, const Message&) = default;
};

inline constexpr std::size_t kMostMessages = 20'000;  // A history lacks any further ones.

// A period in which a process needed a server: it waited for a reply, a connection or a message.
struct Exchange {
  static constexpr Nanos kOpen = INT64_MAX;  // The `end` of an exchange that never ended.
  enum class Outcome : std::uint8_t {
    unanswered,  // The process closed the connection, or the run ended.
    answered,
    // The connection was reset or refused. An exchange without a `node` lasts from such a reset
    // until the process has closed its socket.
    broken,
  };

  ActorId process = 0;
  NodeId node = 0;
  Nanos begin = 0, end = kOpen;
  Outcome outcome = Outcome::unanswered;
  friend bool operator==(const Exchange&, const Exchange&) = default;
};

struct History {
  Setup setup;
  Names actors, nodes, resources, tokens;
  std::vector<std::string> fault_text{std::string()};  // Descriptions, indexed by fault number.
  std::vector<std::string> notes{std::string()};
  std::vector<Event> events;  // In chronological order.
  // By send time. Runs with drivers, live runs and replays for a report have them.
  std::vector<Message> messages = {};
  // By their beginning. They show whom a fault has touched, and only a simulation knows them.
  std::optional<std::vector<Exchange>> exchanges = {};
  std::uint64_t fingerprint = 0;  // A hash of the simulated run. 0 for live runs.
  std::uint64_t kernel_events = 0;
  // A sentence for each command that a simulated server rejected only because of its version.
  std::set<std::string> version_warnings = {};

  void clear_run();  // Removes the events but keeps the setup, the names and the capacity.
};

}  // namespace holdfast::history
