// Credentials that change while a client runs, such as the short-lived tokens of managed services.
//
//   const auto read_token = [token_file](const holdfast::CredentialsRequest& /*server*/) {
//     holdfast::Credentials credentials{.user = "app"};
//     std::ifstream file(token_file);  // Another process keeps this file up to date.
//     if (!(file >> credentials.password)) throw std::runtime_error("no token yet");
//     return credentials;
//   };
//   holdfast::Client client({.nodes = {address}, .credentials = read_token});
#pragma once

#include <cstdint>
#include <functional>
#include <string>

namespace holdfast {

// AUTH is skipped if both fields are empty.
struct Credentials {
  std::string user = {};  // ACL user. Empty means the default user.
  std::string password = {};
};

// The server that a new connection leads to.
struct CredentialsRequest {
  // The name or IP address as it was configured, or as a Sentinel or a cluster node reported it.
  // For a Unix socket, this is the path, and the port is zero.
  std::string host;
  std::uint16_t port = 0;
  bool is_sentinel = false;

  friend auto operator<=>(const CredentialsRequest&, const CredentialsRequest&) = default;
};

// Returns the credentials for a new connection. An open connection does not authenticate again.
//
// Each call runs on a thread of its own, so it may block. It then delays only the new connections
// to that server, which all use its result. Calls for different servers can run concurrently.
//
// If it throws, or the server rejects the result, the client calls it again after at most 250 ms,
// for as long as it needs the connection. Until then, the server counts as unreachable.
// Cache a token that is expensive to get. The text of an
// exception may contain a secret, so the client discards it.
//
// The callback must not use its Client or EventLoop. Their destructors wait for it to return, so it
// needs a timeout of its own. Its thread blocks all signals, and a child process inherits that.
using CredentialsCallback = std::function<Credentials(const CredentialsRequest&)>;

}  // namespace holdfast
