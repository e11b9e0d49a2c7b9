// Implements the public Lease interface on top of LeaseState.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include <holdfast/async_client.h>

#include "lockcore/src/lock/lease_state.h"

namespace holdfast {

class LeaseHandle final : public Lease {
 public:
  explicit LeaseHandle(std::shared_ptr<LeaseState> lease) noexcept : lease_(std::move(lease)) {}
  LeaseHandle(const LeaseHandle&) = delete;
  LeaseHandle& operator=(const LeaseHandle&) = delete;
  // Sends nothing, because it also runs in a simulated crash. Renewals stop and the key expires.
  ~LeaseHandle() override { lease_->abandon(); }

  void start_hold_limits(const LockOptions& bounds, Instant now) {
    lease_->start_hold_limits(bounds, now);
  }

  void hurry_release() noexcept { lease_->hurry_release(); }
  Instant max_hold_until() const noexcept { return lease_->max_hold_until(); }

  bool held() override { return lease_->check_valid(); }
  Instant valid_until() const override { return lease_->valid_until(); }
  std::optional<std::int64_t> fencing_token() const override {
    return lease_->options.fencing ? std::optional(lease_->fencing_token()) : std::nullopt;
  }
  const std::string& key() const override { return lease_->key; }
  const std::string& token() const override { return lease_->token().text(); }
  std::uint64_t acquisition() const override { return lease_->acquisition; }
  std::stop_token lost() const override { return lease_->lost_token(); }
  std::optional<LossReason> loss() const override { return lease_->loss(); }
  Task<bool> wait_lost_until(Instant until) override;
  Task<bool> extend() override;
  Task<ReleaseOutcome> release() override;
  std::optional<std::string> hand_over() override { return lease_->hand_over(); }
  bool mark_done() override { return lease_->mark_done(); }

 private:
  std::shared_ptr<LeaseState> lease_;
};

}  // namespace holdfast
