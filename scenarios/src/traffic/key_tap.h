// Finds an application's locks. The servers report each change of a key, so no Lua script has to be
// understood.
//
// A key may be a lock if it is created by SET NX, or by a script that gives it a TTL and does not
// also release a lock. The key must also be deleted or requested again, unless the scenario names
// it. Span::is_lock says whether that is more than a guess.
#pragma once

#include <map>
#include <tuple>

#include "reports/history/history.h"
#include "scenarios/src/traffic/traffic.h"
#include "sim/redis/server.h"

namespace holdfast::traffic {

class KeyTap {
 public:
  // Takes a key_* event at the time `now`, from the server `host`.
  void changed(Traffic& traffic, history::Kind change, const sim::ServerObserver::Key& key,
               const std::string& host, Nanos now);
  // Sets Traffic::locks, and each call's `acquired`, `released` and `refused`.
  static void finish(Traffic& traffic, const std::string& declared_key);

 private:
  std::map<std::tuple<history::NodeId, int, std::string>, Span*> present_;
};

}  // namespace holdfast::traffic
