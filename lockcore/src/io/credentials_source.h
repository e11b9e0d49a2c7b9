// CredentialsSource runs a CredentialsCallback outside the event loop. Use it only on that loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include <holdfast/credentials.h>

#include "lockcore/src/io/loop_core.h"
#include "lockcore/src/io/service_thread.h"

namespace holdfast::detail {

class CredentialsSource {
 public:
  // Receives the credentials, or nothing if the callback threw or no thread could be started.
  using Done = std::function<void(const std::optional<Credentials>&)>;

  // `core` must outlive this object, and must not run afterwards.
  explicit CredentialsSource(LoopCore& core) : core_(core) {}
  ~CredentialsSource();  // Waits for the calls in progress.
  CredentialsSource(const CredentialsSource&) = delete;
  CredentialsSource& operator=(const CredentialsSource&) = delete;

  void set_callback(CredentialsCallback callback);
  bool has_callback() const noexcept { return callback_ != nullptr; }
  // Calls `done` in a later event, unless it has expired by then. Joins a call in progress for the
  // same server, so that a hung callback costs one thread however often the client reconnects.
  void request(const CredentialsRequest& server, std::weak_ptr<Done> done);

 private:
  struct Call {
    std::optional<ServiceThread> thread;
    std::vector<std::weak_ptr<Done>> waiters;
  };
  void post_result(const CredentialsRequest& server, std::optional<Credentials> credentials);

  LoopCore& core_;
  std::shared_ptr<const CredentialsCallback> callback_;
  std::map<CredentialsRequest, Call> calls_;
};

}  // namespace holdfast::detail
