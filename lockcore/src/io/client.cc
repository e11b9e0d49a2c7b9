#include <utility>

#include <holdfast/client.h>

#include "lockcore/src/io/client_core.h"

namespace holdfast {

Client::Client(ClientOptions options)
    : core_(std::make_shared<detail::ClientCore>(std::move(options))) {}

Client::~Client() {
  core_->close();
  // Another thread of the parent may have been in the middle of changing what stands in there.
  if (core_->forked()) detail::keep_for_ever(std::move(core_));
}

const std::vector<std::string>& Client::warnings() const noexcept { return core_->warnings(); }

}  // namespace holdfast
