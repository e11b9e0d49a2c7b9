// NodeList: the nodes of a client, from what its options say. Internal to this folder.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <holdfast/env.h>
#include <holdfast/tls_options.h>

namespace holdfast::detail {

struct NodeList {
  std::vector<Endpoint> endpoints;    // each named as it was written; masters that Sentinels know:
                                      // by that name
  std::vector<std::string> warnings;  // see Client::warnings()
  bool need_tls = false;              // one of them is reached by TLS, or its Sentinels
};

// With `tls` all are reached by it. Throws LockError (invalid): none, too many, one twice, or an
// address that cannot be read.
NodeList read_nodes(const std::vector<std::string>& nodes, const std::optional<TlsOptions>& tls);

}  // namespace holdfast::detail
