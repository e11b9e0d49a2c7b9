// Resolution: from a host's name to its address. The system's resolver blocks for seconds when its
// servers do not answer, and whoever drives the loop serves all nodes: it is asked on a thread of
// its own. All who want to know one name at the same time share that thread and its answer: there
// may be a new connection for each lock. Internal to this folder.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "lockcore/src/io/loop_core.h"

namespace holdfast::detail {

// An address, and not a name that somebody must be asked for.
bool is_numeric(const std::string& host);

class Resolution {
 public:
  // `address` in numbers; empty: there is none, and `why` says why.
  using Done = std::function<void(const std::string& address, const std::string& why)>;

  // Asks at once, unless somebody does. `done` is called on the loop, and may destroy this; not
  // after this has gone, which does not wait for the answer. `core` outlives it.
  Resolution(LoopCore& core, std::string host, Done done);
  ~Resolution();
  // Taken while an answer is handed to a loop; fork() takes it, too, so that no child finds a loop
  // in the middle of that.
  static std::mutex& answering();
  // In the child, under answering(): the threads that ask are the parent's.
  static void forked();
  Resolution(const Resolution&) = delete;
  Resolution& operator=(const Resolution&) = delete;

 private:
  struct Question;
  // By the name, which one thread asks for. Under answering().
  using Questions = std::map<std::string, std::set<std::shared_ptr<Question>>>;
  static Questions& asked();
  static void ask(const std::string& host);
  static void answer(const std::string& host, const std::string& address, const std::string& why);

  const std::string host_;
  const std::shared_ptr<Question> question_;
};

}  // namespace holdfast::detail
