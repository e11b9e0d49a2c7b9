// DnsLookup resolves a host name on a separate thread, because getaddrinfo() can block for seconds
// and would stall the event loop. Concurrent lookups of the same name share one result.
//
// The C library's resolver takes locks that fork() does not reset. A child that inherits one of
// them locked can never resolve a name, so fork() waits for the lookups in progress. It ignores
// those older than AtFork::kMaxDelay: they are waiting for a name server, without a lock.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "lockcore/src/io/loop_core.h"

namespace holdfast::detail {

// Returns true if `host` is an IP address and needs no lookup.
bool is_ip_address(const std::string& host);

class DnsLookup {
 public:
  using Addresses = std::vector<std::string>;
  // Receives the IP addresses, those of IPv4 first, or none and an error message.
  using Done = std::function<void(const Addresses& addresses, const std::string& why)>;

  // Starts the lookup. `done` runs on the loop and may destroy this object. The destructor cancels
  // the callback without waiting for the lookup. `core` must outlive this object.
  DnsLookup(LoopCore& core, std::string host, Done done);
  ~DnsLookup();
  DnsLookup(const DnsLookup&) = delete;
  DnsLookup& operator=(const DnsLookup&) = delete;

 private:
  struct Request;
  struct Lookup {
    Instant started = boottime_now();
    std::set<std::shared_ptr<Request>> requests;
  };
  // The lookup in progress for each host name. Guarded by AtFork::global_mutex(), so that a fork
  // cannot happen while a result is being posted to a loop.
  using Lookups = std::map<std::string, Lookup>;
  static Lookups& pending();
  static bool has_recent_lookup();
  static void resolve(const std::string& host);
  static void complete(const std::string& host, const Addresses& addresses, const std::string& why);

  const std::string host_;
  const std::shared_ptr<Request> request_;
};

}  // namespace holdfast::detail
