// Lets a driver start once for many runs, although it waits for its servers while it starts.
//
// The start proceeds in rounds, on a clock of its own. In a round, the program runs until it needs
// the network. The servers of the run then get its connections and commands, and it gets all their
// answers at once. So the program's state depends only on those answers. If they are those of an
// earlier run, the rounds come from a cache, and the run goes on from a snapshot of their end.
//
// The program's clocks are not those of the run, so this is only for commands that set up or end a
// connection, find a server or read a key. After any other command, a broken connection or a late
// answer, the start has failed. The supervisor then starts the program in the run's own time.
#pragma once

#include <list>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/redis/text/request_parser.h"
#include "sim/runtime/machine.h"

namespace holdfast::runtime {

class KeptStart {
 public:
  // All that a start depends on, besides the answers.
  struct Setting {
    std::vector<std::string> hosts;
    std::map<std::string, std::string> moved_names;
    std::string request;  // For the program's channel. It may be empty.
    std::string reply;    // The type of the message with which the program ends its start.
  };
  enum class State : std::uint8_t { waiting, done, failed };

  // `boot` must outlive this object. While a start is waiting, no copy of it may exist elsewhere.
  KeptStart(const Snapshot& boot, std::uint64_t seed) : boot_(boot), seed_(seed) {}

  // These return the state, and append what the program does next to `traffic`. They throw if the
  // program cannot be simulated.
  State begin(Setting setting, std::vector<Traffic>& traffic);
  State connected(int socket, std::vector<Traffic>& traffic);
  // `wall` is the client's wall clock in the run.
  State received(int socket, std::string reply, Nanos wall, std::vector<Traffic>& traffic);
  State closed(int socket, std::vector<Traffic>& traffic);

  // Returns the program after a start that is done. It is valid until the next begin().
  const Snapshot& snapshot() const { return snapshots_.front().second; }
  // Ends a start that is not done. Returns the closing of its connections.
  std::vector<Traffic> abandon();

 private:
  // What a connection has got in one round.
  struct Answer {
    bool is_connected = false;
    std::string bytes;
    bool is_closed = false;
  };
  using Answers = std::map<int, Answer>;
  struct Round {
    std::vector<Traffic> traffic;
    State state = State::waiting;
    Nanos wall = 0;  // The program's wall clock at its end.
  };
  struct Connection {
    bool is_connecting = true;
    sim::redis::RequestParser requests;
    std::size_t unanswered = 0;
    bool is_quitting = false;  // The server has yet to close it.
  };

  State advance(std::vector<Traffic>& traffic);
  bool follow(const Traffic& traffic);
  const Round& next_round();
  Round execute(const Answers& answers);
  bool has_replied();

  const Snapshot& boot_;
  const std::uint64_t seed_;
  // Both are by a hash of the setting and of all answers so far. The latest snapshot is the first.
  std::map<std::string, Round> rounds_;
  std::list<std::pair<std::string, Snapshot>> snapshots_;

  // Of the current start.
  Setting setting_;
  std::string key_;
  Nanos wall_ = 0;  // Of the latest round.
  std::vector<Answers> earlier_answers_;
  Answers answers_;
  std::map<int, Connection> connections_;
  std::optional<Machine> machine_;  // Empty while the cache has had all rounds.
  std::string from_channel_;
  bool has_replied_ = false;
};

}  // namespace holdfast::runtime
