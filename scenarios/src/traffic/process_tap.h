// Turns the network traffic of one process into calls, and assigns each call to its request.
//
// The simulator's runtime knows which thread reads a request, and which thread sends a call. That
// is not enough for an event loop, or for a client with its own I/O thread. But the process runs in
// *steps*, each started by a single input, so what it sends in a step usually belongs to the
// request of that input. An event loop may also read several requests at once. It then starts their
// handlers in that order.
//
// If a step may have woken any of several requests, as a timer may, the tap picks the likeliest,
// and marks them all as Request::is_guessed.
#pragma once

#include <map>
#include <set>

#include "scenarios/src/traffic/calls.h"
#include "scenarios/src/traffic/decoder.h"

namespace holdfast::traffic {

// Sockets and threads are identified by the numbers that the simulator's runtime gave them.
class ProcessTap {
 public:
  ProcessTap(Traffic& traffic, history::ActorId actor) : traffic_(traffic), actor_(actor) {}

  // Begins a step. `socket` is where its input arrived, and is ignored unless the program opened
  // that connection. If it leads to Redis, `bytes` is one whole reply or empty.
  void begin_step(Nanos now, int socket, const std::string& bytes);

  void request_read(int number, int thread);
  void request_answered(int number);
  void connected(int socket, int thread, const std::string& host, bool is_service);
  void closed(int socket);
  // Records what the program sent, and returns the new calls. For a service, command[1] has the raw
  // bytes.
  std::vector<Call*> sent(int socket, int thread, const Command& command);
  // Adds a line as a call. `job` is its id, or empty.
  Call& printed(const std::string& name, const std::string& line, const std::string& job);

 private:
  struct Link {
    std::string host;
    bool is_service = false;
    Request* user = nullptr;  // The request that used the connection last.
    std::unique_ptr<Decoder> decoder = {};
    std::deque<std::pair<Call*, Request*>> unanswered = {};
    std::vector<Call*> uncommitted = {};
    bool in_transaction = false;
  };
  void answer(Link& link, const Answer& reply);
  Request& owner(const Link& link, int thread, const std::vector<std::string>& tokens = {});
  Request* next_in_loop(const Request& request) const;
  void notice_next_handler(const Call& call);
  Request& doubted(Request& likeliest);
  Request* request_of(int thread) const;
  Call& add(Call call, Request& request);

  Traffic& traffic_;
  const history::ActorId actor_;
  Nanos now_ = 0;
  Request* cause_ = nullptr;  // The request whose input began the current step.
  std::vector<Request*> open_;
  std::map<int, Link> links_;
  std::map<std::string, Request*> tokens_;
  std::set<int> readers_;  // The threads that have read a request. The others are I/O threads.
  bool has_event_loop_ = false;  // One thread has had two requests at once.
};

}  // namespace holdfast::traffic
