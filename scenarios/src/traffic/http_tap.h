// Finds the HTTP requests and responses on the connections that one copy has accepted. A connection
// may have many requests, but only one at a time.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "scenarios/src/traffic/traffic.h"

namespace holdfast::traffic {

// A socket is identified by the number that the simulator's runtime gave it. The methods ignore a
// socket that was not passed to accepted().
class HttpTap {
 public:
  explicit HttpTap(Traffic& traffic) : traffic_(traffic) {}

  void accepted(int socket) { connections_[socket] = {}; }
  void received(int socket, const std::string& bytes);
  // Returns the number of the request that the copy begins to read, or 0.
  int read(int socket);
  // These return the response if its status has just become known, or else null.
  const Response* written(int socket, const std::string& bytes);
  const Response* closed(int socket);

 private:
  struct Connection {
    Response* latest = nullptr;
    bool is_unread = false;
  };

  Traffic& traffic_;
  std::map<int, Connection> connections_;
  int requests_ = 0;
};

// Returns the status, the method, the path and the start of the body, on one line.
std::string line_of(const Response& response);
// Returns how often each status occurred, and one response. There must be one.
std::string describe_responses(const std::deque<Response>& responses);
// Returns the responses of a route (method and path) that always fails with a status that suggests
// a mistake in the requests. Returns none if there is no such route.
std::deque<Response> broken_route(const Traffic& traffic);

}  // namespace holdfast::traffic
