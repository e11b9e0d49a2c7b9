// What a simulated process gets from the machine: its environment variables, folders and user.
#pragma once

#include <filesystem>
#include <string>

#include "scenarios/src/runtime/descriptor.h"

namespace holdfast::runtime {

// Keeps only the variables with which languages find their code, and those that HOLDFAST_PASS_ENV
// lists. Any other would change addresses and allocations, and with them the run.
void remove_unrelated_variables();

// The folders of one program. Their paths have the same length for all programs. They are removed
// when this process ends, even by SIGKILL.
class Workspace {
 public:
  Workspace();

  std::filesystem::path temporary() const { return current() / "tmp"; }
  std::filesystem::path data() const { return current() / "data"; }
  // The folders are removed only after all copies of this descriptor are closed.
  int lifeline() const { return lifeline_.number(); }
  void clear_temporary() const;
  void save() const;
  void restore() const;  // Returns both folders to their state at save().
  // Gives the folders to the user, and makes this process run as that user. Does nothing unless it
  // runs as root. Throws if there is no such user.
  void change_user(const std::string& name) const;

 private:
  std::filesystem::path current() const { return root_ / "current"; }

  std::filesystem::path root_;
  Descriptor lifeline_;
};

}  // namespace holdfast::runtime
