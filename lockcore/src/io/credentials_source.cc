#include "lockcore/src/io/credentials_source.h"

#include <system_error>
#include <utility>

namespace holdfast::detail {
namespace {

std::optional<Credentials> try_callback(const CredentialsCallback& callback,
                                        const CredentialsRequest& server) {
  try {
    return callback(server);
  } catch (...) {
    return std::nullopt;
  }
}

}  // namespace

CredentialsSource::~CredentialsSource() {
  if (core_.forked()) return;  // A child does not have the threads.
  for (auto& [server, call] : calls_) {
    if (call.thread) call.thread->join();
  }
}

void CredentialsSource::set_callback(CredentialsCallback callback) {
  callback_ = callback ? std::make_shared<CredentialsCallback>(std::move(callback)) : nullptr;
}

void CredentialsSource::request(const CredentialsRequest& server, std::weak_ptr<Done> done) {
  const auto [entry, is_new] = calls_.try_emplace(server);
  Call& call = entry->second;
  std::erase_if(call.waiters, [](const auto& waiter) { return waiter.expired(); });
  call.waiters.push_back(std::move(done));
  if (!is_new) return;

  try {
    call.thread.emplace("holdfast-login", [this, server, callback = callback_] {
      post_result(server, try_callback(*callback, server));
    });
  } catch (const std::system_error&) {
    post_result(server, std::nullopt);
  }
}

// Ends the call for `server` on the loop. Thread-safe.
void CredentialsSource::post_result(const CredentialsRequest& server,
                                    std::optional<Credentials> credentials) {
  core_.post([this, server, result = std::move(credentials)] {
    const auto entry = calls_.extract(server);
    Call& call = entry.mapped();
    if (call.thread) call.thread->join();
    for (const auto& waiter : call.waiters) {
      if (const auto done = waiter.lock()) (*done)(result);
    }
  });
  core_.wake();
}

}  // namespace holdfast::detail
