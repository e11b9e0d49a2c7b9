// DnsLookup resolves a host name on a separate thread, because getaddrinfo() can block for seconds
// and would stall the event loop. Concurrent lookups of the same name share one thread.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "lockcore/src/io/loop_core.h"

namespace holdfast::detail {

// Returns true if `host` is an IP address and needs no lookup.
bool is_ip_address(const std::string& host);

class DnsLookup {
 public:
  // Receives the IP address, or an empty address and an error message.
  using Done = std::function<void(const std::string& address, const std::string& why)>;

  // Starts the lookup. `done` runs on the loop and may destroy this object. The destructor cancels
  // the callback without waiting for the lookup. `core` must outlive this object.
  DnsLookup(LoopCore& core, std::string host, Done done);
  ~DnsLookup();
  DnsLookup(const DnsLookup&) = delete;
  DnsLookup& operator=(const DnsLookup&) = delete;

 private:
  struct Request;
  // The pending requests for each host name. Guarded by AtFork::global_mutex(), so that a fork
  // cannot happen while a result is being posted to a loop.
  using Requests = std::map<std::string, std::set<std::shared_ptr<Request>>>;
  static Requests& pending();
  static void resolve(const std::string& host);
  static void complete(const std::string& host, const std::string& address, const std::string& why);

  const std::string host_;
  const std::shared_ptr<Request> request_;
};

}  // namespace holdfast::detail
