// What the programs of an application did in one run, as far as the network shows it.
#pragma once

#include <deque>
#include <limits>
#include <string>
#include <vector>

#include "reports/history/event.h"

namespace holdfast::traffic {

using history::Nanos;
inline constexpr Nanos kNever = std::numeric_limits<Nanos>::max();

struct Request;
struct Span;

// A Redis command, an SQL statement, a request to another service, or a line that "app" matches.
struct Call {
  enum class Kind : std::uint8_t { redis, sql, service, line };
  Kind kind = Kind::redis;
  std::string text = {};                // With its parameters, and without secrets.
  std::vector<std::string> words = {};  // Of a Redis command. The name is in capitals.
  // A short name, such as "UPDATE stock". It is empty for a call that only sets up a connection.
  std::string name = {};
  std::string shape = {};  // Equal for calls that differ only in their values.

  // The tables or Redis keys that it uses, and the condition that selects the written rows.
  std::vector<std::string> reads = {};
  std::string writes = {}, rows = {};
  bool is_relative = false;  // It only changes columns as in n = n - 1.
  bool is_guarded = false;   // It locks rows, is serializable, or compares what it sets.

  const Request* request = nullptr;
  std::string host = {};
  int thread = 0;
  std::uint64_t hit = 0;           // Which hit of its failpoint it is, if it has a name.
  Nanos sent = 0, done = kNever;   // It is done when the program has the reply, or gives up.
  std::string result = {};         // The reply or its first row. For a line, the job's id.
  const Call* commit = nullptr;    // What made it durable, which may be the call itself.
  const Span* acquired = nullptr;  // The lock that it took.
  const Span* released = nullptr;  // The lock that it deleted.
  const Span* refused = nullptr;   // The last span of the key that it failed to take.
};

// An HTTP request, or else all that one thread or task does by itself.
struct Request {
  history::ActorId actor = 0;
  int number = 0;  // From 1 in each process. 0 if it is no HTTP request.
  int thread = 0;  // The one that read it.
  bool is_open = true;
  std::vector<const Call*> calls = {};
};

// The life of a lock's key on one server.
struct Span {
  std::string key;
  Call* acquire = nullptr;
  Call* release = nullptr;
  Nanos begin = 0, end = kNever;
  Nanos ttl = 0;  // The first that it got, or 0.
  bool has_expired = false;
};

// The elements point to each other, and are in chronological order.
struct Traffic {
  std::deque<Request> requests;
  std::deque<Call> calls;
  std::vector<const Span*> locks;
};

}  // namespace holdfast::traffic
