// Parses the addresses in ClientOptions::nodes.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <holdfast/env.h>
#include <holdfast/tls_options.h>

namespace holdfast::detail {

struct NodeList {
  std::vector<Endpoint> endpoints;    // Named by their address, or by their Sentinel master name.
  std::vector<std::string> warnings;  // See Client::warnings().
  bool need_tls = false;              // At least one node or Sentinel uses TLS.
};

// Parses `nodes`. If `tls` is set, every TCP node uses TLS. Throws LockError (invalid) if the list
// is empty or too long, or if an address is malformed or repeated.
NodeList read_nodes(const std::vector<std::string>& nodes, const std::optional<TlsOptions>& tls);

}  // namespace holdfast::detail
