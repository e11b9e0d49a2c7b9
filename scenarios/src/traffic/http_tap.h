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
// Returns why the requests of a run without faults have tested nothing, or else an empty text. The
// text continues a sentence that begins with the program's name. `first_job` is the time of the
// first job or 2xx response, or kNever. A program that prints its jobs need not change any data.
std::string mistake_in_requests(const Traffic& traffic, Nanos first_job, bool prints_jobs);

}  // namespace holdfast::traffic
