#include <utility>

#include <holdfast/client.h>

#include "lockcore/src/io/client_core.h"

namespace holdfast {

Client::Client(ClientOptions options)
    : core_(std::make_shared<detail::ClientCore>(std::move(options))) {}

Client::~Client() {
  core_->close();
  // Another thread may have been modifying the core at the fork, so destroying it is unsafe.
  if (core_->forked()) detail::leak_after_fork(std::move(core_));
}

std::vector<std::string> Client::warnings() const { return core_->warnings(); }

}  // namespace holdfast
