// Turns the network traffic of one process into calls, and assigns each call to its request.
//
// The runtime knows which thread reads a request, and which writes a call. That is not enough for
// an event loop, or for a client with its own I/O thread. But a step has only one input, so what a
// program sends in it usually belongs to the request of that input. An event loop may also
// read several requests at once. It then starts their handlers in that order.
#pragma once

#include <map>
#include <set>

#include "scenarios/src/traffic/calls.h"
#include "scenarios/src/traffic/decoder.h"

namespace holdfast::traffic {

// Sockets and threads have the runtime's numbers.
class ProcessTap {
 public:
  ProcessTap(Traffic& traffic, history::ActorId actor) : traffic_(traffic), actor_(actor) {}

  // Begins a step. Its input is about `socket`, if that is one of the program's own. From Redis,
  // `bytes` is one reply or nothing.
  void begin_step(Nanos now, int socket, const std::string& bytes);

  void request_read(int number, int thread);
  void request_answered(int number);
  void connected(int socket, int thread, const std::string& host, bool is_service);
  void closed(int socket);
  // Returns the new calls. For a service, the command's argument has the bytes.
  std::vector<Call*> sent(int socket, int thread, const Command& command);
  // Adds a line as a call. `job` is its id, or empty.
  Call& printed(const std::string& name, const std::string& line, const std::string& job);

 private:
  struct Link {
    std::string host;
    bool is_service = false;
    Request* user = nullptr;  // The latest.
    std::unique_ptr<Decoder> decoder = {};
    std::deque<std::pair<Call*, Request*>> unanswered = {};
    std::vector<Call*> uncommitted = {};
    bool in_transaction = false;
  };
  void answer(Link& link, const Answer& reply);
  Request& owner(const Link& link, int thread, const std::vector<std::string>& tokens = {});
  Request* next_in_loop(const Request& request) const;
  void notice_next_handler(const Call& call);
  Request* request_of(int thread) const;
  void correct_guess(Request& woken);
  Call& add(Call call, Request& request);

  Traffic& traffic_;
  const history::ActorId actor_;
  Nanos now_ = 0;
  Request* cause_ = nullptr;  // Whose input began the step.
  std::vector<Request*> open_;
  std::map<int, Link> links_;
  std::map<std::string, Request*> tokens_;
  std::set<int> readers_;  // The threads that have read a request. The others are I/O threads.
  Call* guess_ = nullptr;  // The latest acquire of an I/O thread, until its owner is known.
  std::set<std::pair<const Request*, std::string>> certain_tokens_;
  bool has_event_loop_ = false;  // One thread has had two requests at once.
};

}  // namespace holdfast::traffic
