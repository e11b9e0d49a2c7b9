// The names that a program gives to its own Unix sockets.
//
// Runs with the same seed draw the same names, also at the same time. A socket therefore really
// gets a name that is private to this runtime, and calls with the program's name are led there.
// A datagram socket keeps its name, because each message may carry that.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "sim/runtime/thread.h"

namespace holdfast::runtime {

// Returns the absolute path of a Unix socket's address, or its abstract name after the usual "@".
std::string unix_name(const Thread& thread, Word address, Word size);

// The methods that take a thread handle its current system call.
class UnixNames {
 public:
  bool empty() const { return bindings_.empty(); }
  // Returns the kernel's name for a result of unix_name(), if the program has bound that.
  std::optional<std::string> find(const std::string& name) const;

  Outcome bind(Thread& thread);
  // Connects to a name that the program has bound.
  Outcome connect(Thread& thread, const std::string& name) const;
  Outcome get_name(const Thread& thread) const;  // getsockname() and getpeername()

  // Removes the sockets' files, so that the next run can bind the same names.
  void remove_files() const;

 private:
  struct Binding {
    std::string real_name;
    std::string address;  // The bytes that getsockname() returns to the program.
  };

  std::map<std::string, Binding> bindings_;  // By the program's name.
};

}  // namespace holdfast::runtime
