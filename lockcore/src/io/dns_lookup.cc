#include "lockcore/src/io/dns_lookup.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <mutex>
#include <system_error>
#include <utility>

#include "lockcore/src/io/at_fork.h"
#include "lockcore/src/io/service_thread.h"

namespace holdfast::detail {

bool is_ip_address(const std::string& host) {
  in_addr address{};
  return host.find(':') != host.npos || inet_pton(AF_INET, host.c_str(), &address) == 1;
}

namespace {

// Resolves `host`, preferring IPv4 as hiredis does. Returns 0 or a getaddrinfo() error code.
int look_up(const std::string& host, DnsLookup::Addresses& addresses) {
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(host.c_str(), nullptr, &wanted, &found); error != 0) {
    return error;
  }
  for (const bool wants_ipv4 : {true, false}) {
    for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
      std::array<char, NI_MAXHOST> text{};
      if ((one->ai_family == AF_INET) != wants_ipv4) continue;
      if (getnameinfo(one->ai_addr, one->ai_addrlen, text.data(), text.size(), nullptr, 0,
                      NI_NUMERICHOST) == 0) {
        addresses.emplace_back(text.data());
      }
    }
  }
  freeaddrinfo(found);
  return addresses.empty() ? EAI_NONAME : 0;
}

}  // namespace

struct DnsLookup::Request {
  LoopCore& core;
  Done done;  // Used only on the loop. Empty once the lookup is cancelled.
};

DnsLookup::Lookups& DnsLookup::pending() {
  static auto* const lookups = new Lookups;  // Never freed: lookup threads may outlive main().
  static unsigned generation = 0;
  // A forked child does not have the parent's lookup threads.
  if (generation != AtFork::generation()) lookups->clear();
  generation = AtFork::generation();
  return *lookups;
}

bool DnsLookup::has_recent_lookup() {
  const Instant since = boottime_now() - AtFork::kMaxDelay;
  return std::ranges::any_of(pending(),
                             [since](const auto& one) { return one.second.started > since; });
}

// Runs on the lookup thread.
void DnsLookup::resolve(const std::string& host) {
  Addresses addresses;
  std::string why;
  const auto ask_resolver = [&] {
    const int error = look_up(host, addresses);
    if (error != 0) why = "'" + host + "': " + gai_strerror(error);
  };
  try {
    // A thread that has used the resolver takes the resolver's lock once more when it exits. The
    // lookup must therefore stay pending, and delay fork(), until that thread has been joined.
    ServiceThread("holdfast-names", ask_resolver).join();
  } catch (const std::system_error& error) {
    why = error.what();
  }
  const std::lock_guard lock(AtFork::global_mutex());
  complete(host, addresses, why);
}

// Posts the result to every loop that is waiting for `host`. Requires AtFork::global_mutex().
void DnsLookup::complete(const std::string& host, const Addresses& addresses,
                         const std::string& why) {
  const auto waiters = pending().extract(host);
  for (const auto& request : waiters.mapped().requests) {
    request->core.post([request, addresses, why] {
      const Done done = std::exchange(request->done, nullptr);
      if (done) done(addresses, why);
    });
    request->core.wake();
  }
}

DnsLookup::DnsLookup(LoopCore& core, std::string host, Done done)
    : host_(std::move(host)), request_(std::make_shared<Request>(Request{core, std::move(done)})) {
  const std::lock_guard lock(AtFork::global_mutex());
  const auto [name, is_new] = pending().try_emplace(host_);
  name->second.requests.insert(request_);
  AtFork::delay_while(has_recent_lookup);
  if (!is_new) return;
  try {
    ServiceThread("holdfast-names", [host = host_] { resolve(host); }).detach();
  } catch (const std::system_error& error) {
    complete(host_, {}, error.what());
  }
}

DnsLookup::~DnsLookup() {
  request_->done = nullptr;
  const std::lock_guard lock(AtFork::global_mutex());
  const auto name = pending().find(host_);
  if (name != pending().end()) name->second.requests.erase(request_);
}

}  // namespace holdfast::detail
