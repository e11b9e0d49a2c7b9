// A lease acquired through a protocol file. The file's `believes` key defines its validity window.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include <holdfast/lock.h>

#include "scenarios/workload/protocol_steps.h"

namespace holdfast::workload {

class ProtocolLease final : public Lease {
 public:
  // `sent` is when the first acquire command was sent.
  ProtocolLease(std::shared_ptr<ProtocolContext> context, ProtocolArgs args,
                std::uint64_t acquisition, Instant sent);

  // Updates valid_until after the successful reply to an acquire or renewal sent at `sent`.
  void update_validity(Instant sent);
  // Returns true if the validity window can time out, and false if only a release ends it.
  bool can_expire() const;
  bool open() const { return !released_; }
  const ProtocolArgs& args() const { return args_; }
  ProtocolContext& context() const { return *context_; }
  void emit(LockEvent::Kind kind) const;
  // Runs the protocol's renew steps once.
  Task<StepResult> renew();

  bool held() override;
  Instant valid_until() const override { return valid_until_; }
  std::int64_t fencing_token() const override { return 0; }
  const std::string& key() const override { return args_.key; }
  const std::string& token() const override { return args_.token; }
  std::uint64_t acquisition() const override { return acquisition_; }
  std::stop_token lost() const override { return lost_.get_token(); }
  std::optional<LossReason> loss() const override { return std::nullopt; }
  Task<bool> wait_lost_until(Instant until) override;
  Task<bool> extend() override;
  Task<ReleaseOutcome> release() override;

 private:
  LockEvent event(LockEvent::Kind kind) const;

  std::shared_ptr<ProtocolContext> context_;
  ProtocolArgs args_;
  std::uint64_t acquisition_;
  Instant valid_until_{Duration::max()};
  std::stop_source lost_;
  bool released_ = false;
  bool expired_ = false;
};

// Starts a watchdog that renews the lease periodically until it is released or a renewal is
// refused.
void start_renewing(const std::shared_ptr<ProtocolLease>& lease);

}  // namespace holdfast::workload
