// A fiber on which a script can be suspended while simulated time passes. It runs on the caller's
// thread: start() and resume() return when the work finishes or suspends.
#pragma once

#include <memory>

namespace holdfast::sim::redis {

class ScriptStack {
 public:
  using Work = void (*)(void* argument);

  ScriptStack();
  ~ScriptStack();  // The work must have finished.
  ScriptStack(const ScriptStack&) = delete;
  ScriptStack& operator=(const ScriptStack&) = delete;

  // Runs `work`, which must not throw. Returns true if it finished, or false if it suspended.
  bool start(Work work, void* argument);
  bool resume();
  void suspend();           // Called by the work. Returns when resume() is called.
  bool is_running() const;  // Returns true if called from within the work.

 private:
  struct Contexts;
  std::unique_ptr<Contexts> contexts_;  // Created on first use.
};

}  // namespace holdfast::sim::redis
