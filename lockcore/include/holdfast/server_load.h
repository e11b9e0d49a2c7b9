// watch_load(): what the nodes' processors have to do, asked for again and again.
#pragma once

#include <holdfast/lock.h>
#include <holdfast/time.h>

namespace holdfast {

// Asks each node now, and then once in `every` (at least a second), for INFO cpu, on the connection
// that the client's locks share, and tells Observer::on_node_load() what it answers within `every`.
// Nothing is told of a node that does not answer or may not (NOPERM), which harms nothing. Ends
// with the client.
void watch_load(LockClient& client, Duration every);

}  // namespace holdfast
