#include "sim/runtime/unix_names.h"

#include <fcntl.h>
#include <seccomp.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <stdexcept>

#include "sim/runtime/environment.h"

namespace holdfast::runtime {
namespace {

constexpr std::size_t kPathOffset = offsetof(sockaddr_un, sun_path);

std::string name_in(sockaddr_un address) {
  if (address.sun_path[0] == 0) address.sun_path[0] = '@';
  return {address.sun_path, strnlen(address.sun_path, sizeof address.sun_path)};
}

// Returns the address of the thread's bind() as Linux would report it: a path ends after one zero.
std::string bound_address(const Thread& thread) {
  std::string bytes(static_cast<socklen_t>(thread.argument(2)), '\0');
  thread.read(thread.argument(1), bytes.data(), bytes.size());
  return bytes[kPathOffset] == 0 ? bytes : bytes.substr(0, bytes.find('\0', kPathOffset)) + '\0';
}

// Returns false if the thread's bind() needs no private name, or the kernel is to reject it.
bool needs_private_name(const Thread& thread, const std::string& name) {
  int type = SOCK_DGRAM;
  socklen_t size = sizeof type;
  getsockopt(thread.borrow(thread.int_argument(0)).number(), SOL_SOCKET, SO_TYPE, &type, &size);
  if (type == SOCK_DGRAM || is_in_workspace(name)) return false;
  return name.starts_with('@') ||
         access(std::filesystem::path(name).parent_path().c_str(), W_OK) == 0;
}

// Makes the thread's bind() or connect() with another name, and returns the result.
std::int64_t call_with_name(Thread& thread, const std::string& name) {
  sockaddr_un address{AF_UNIX, {}};
  if (name.copy(address.sun_path, sizeof address.sun_path) < name.size()) {
    throw std::runtime_error(name + " is too long for a Unix socket; set TMPDIR to a shorter path");
  }
  if (name.starts_with('@')) address.sun_path[0] = 0;
  thread.put(thread.scratch(), address);
  return thread.substitute(thread.call(), {thread.argument(0), thread.scratch(), sizeof address});
}

}  // namespace

std::string unix_name(const Thread& thread, Word address, Word size) {
  sockaddr_un name{};
  thread.read(address, &name, std::min<Word>(static_cast<socklen_t>(size), sizeof name));
  return name.sun_path[0] == 0 ? name_in(name) : thread.resolve(name_in(name), AT_FDCWD).string();
}

std::optional<std::string> UnixNames::find(const std::string& name) const {
  const auto found = bindings_.find(name);
  if (found == bindings_.end()) return std::nullopt;
  return found->second.real_name;
}

Outcome UnixNames::bind(Thread& thread) {
  const auto size = static_cast<socklen_t>(thread.argument(2));
  const bool has_name = size > kPathOffset && size <= sizeof(sockaddr_un);
  const std::string name = unix_name(thread, thread.argument(1), size);

  Binding binding{name, ""};
  if (has_name && needs_private_name(thread, name)) {
    const std::string unused = private_folder() / ("socket-" + std::to_string(bindings_.size()));
    binding.real_name = find(name).value_or(name.starts_with('@') ? '@' + unused : unused);
    binding.address = bound_address(thread);
  }

  const std::int64_t result =
      binding.real_name == name ? thread.finish() : call_with_name(thread, binding.real_name);
  if (result == 0) bindings_[name] = binding;
  return result;
}

Outcome UnixNames::connect(Thread& thread, const std::string& name) const {
  const std::string& real_name = bindings_.at(name).real_name;
  if (real_name == name) return Proceed{};
  return call_with_name(thread, real_name);
}

Outcome UnixNames::get_name(const Thread& thread) const {
  sockaddr_un real{};
  socklen_t size = sizeof real;
  const auto ask = thread.call() == SCMP_SYS(getsockname) ? getsockname : getpeername;
  ask(thread.borrow(thread.int_argument(0)).number(), reinterpret_cast<sockaddr*>(&real), &size);

  for (const auto& [name, binding] : bindings_) {
    if (binding.real_name == name || binding.real_name != name_in(real)) continue;
    const std::string part = binding.address.substr(0, thread.get<socklen_t>(thread.argument(2)));
    thread.write(thread.argument(1), part.data(), part.size());
    thread.put(thread.argument(2), static_cast<socklen_t>(binding.address.size()));
    return 0;
  }
  return Proceed{};
}

void UnixNames::remove_files() const {
  for (const auto& [name, binding] : bindings_) {
    std::error_code is_gone;
    if (name.starts_with('/') && std::filesystem::is_socket(binding.real_name, is_gone)) {
      unlink(binding.real_name.c_str());
    }
  }
}

}  // namespace holdfast::runtime
