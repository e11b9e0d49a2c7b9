// ClientCore: what a Client and its Locks share. LockState: what one Lock's threads share.
// Internal to this folder.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include <holdfast/client.h>
#include <holdfast/lock.h>

#include "lockcore/src/io/driver.h"
#include "lockcore/src/io/notifier.h"

namespace holdfast::detail {

class ClientCore;

// Of the calling thread, and of no other ever; from 1 on. The system uses a std::thread::id again.
std::uint64_t this_thread() noexcept;

// What the threads of one Lock were told last that have tried one after the other without a gap.
struct VainTry {
  AcquireOutcome outcome = AcquireOutcome::unreachable;
  std::string text = {};
  std::optional<Instant> untold_since = {};  // no try since then could tell that somebody has it
};

struct LockState {
  // `its_keys`: each once, by their bytes.
  LockState(std::shared_ptr<ClientCore> of, std::vector<std::string> its_keys,
            const LockOptions& its_options, bool may_take_again)
      : core(std::move(of)),
        keys(std::move(its_keys)),
        options(its_options),
        recursive(may_take_again),
        fencing_tokens(keys.size()) {}

  // -- the promise, for any thread
  static constexpr Duration::rep kOver = Duration::min().count();
  static constexpr Duration::rep kGivenBack = kOver + 1;
  Duration left(Instant now) noexcept;
  // By the loop. False: somebody was told that the promise is over, and so it stays.
  bool move(Instant valid_until) noexcept;

  const std::shared_ptr<ClientCore> core;
  const std::vector<std::string> keys;
  const LockOptions options;
  const bool recursive;                                 // the thread that has it may take it again
  std::atomic<Duration::rep> valid_until = kGivenBack;  // Instant, or one of these
  std::vector<std::atomic<std::int64_t>> fencing_tokens;  // by key

  std::vector<std::shared_ptr<Lease>> leases;  // by key, or none; for the loop
  // For the loop, then for the caller: the thread that called has the key by another object.
  bool waits_for_itself = false;

  int inner = 0;  // for the owner: how often it has taken it again and not given it back

  std::mutex mutex;                                // of what follows
  std::deque<std::condition_variable*> line = {};  // of threads that wait for the owner
  std::uint64_t owner = 0;                         // this_thread() of it; 0: nobody
  bool acquired = false;                           // by the owner, which else is still trying
  std::optional<VainTry> vain = {};
  // The thread whose release came to `unknown`, until it has the lock again; 0: none.
  std::uint64_t unsure = 0;
  AcquireOutcome outcome = AcquireOutcome::cancelled;
  std::string text = "nothing was tried yet";
  std::stop_source lost{std::nostopstate};  // once somebody has asked for it
  std::optional<LossReason> loss = {};      // of the lock that the owner has
  std::shared_ptr<const LossCallback> on_lost = nullptr;
};

class ClientCore final : public Observer {
 public:
  explicit ClientCore(ClientOptions options);

  // Each runs on the loop, driven by the calling thread or another; false when the client was
  // closed meanwhile.
  bool acquire(const std::shared_ptr<LockState>& state, const LockOptions& options,
               TryListener& listener, AcquireResult& result);
  bool release(const std::shared_ptr<LockState>& state, ReleaseOutcome& outcome);
  bool extend(const std::shared_ptr<LockState>& state, bool& extended);
  // Whether that thread has one of them.
  bool has_any(const std::vector<std::string>& keys, std::uint64_t thread);

  void on_event(const LockEvent& event) override;
  void on_node_load(const NodeLoad& load) override;
  // Its end: see ~Client.
  void close();

  Notifier& notifier() noexcept { return *notifier_; }
  bool forked() const noexcept { return driver_->forked(); }
  bool closed() const noexcept { return driver_->closed(); }
  std::size_t node_count() const noexcept { return node_count_; }
  const std::vector<std::string>& warnings() const noexcept { return warnings_; }

 private:
  static Task<void> take(ClientCore& core, std::shared_ptr<LockState> state, LockOptions options,
                         TryListener& listener, AcquireResult& result);
  void keep(const std::shared_ptr<LockState>& state, std::vector<std::shared_ptr<Lease>> leases);
  static Task<void> give_back(ClientCore& core, std::shared_ptr<LockState> state,
                              ReleaseOutcome& outcome);
  static Task<void> prolong(ClientCore& core, std::shared_ptr<LockState> state, bool& extended);
  static Task<void> begin_watching(ClientCore& core, Duration every);
  using Held = std::unordered_multimap<std::string_view, std::shared_ptr<LockState>>;  // by key
  Held::iterator find(std::string_view key, std::uint64_t acquisition);
  static Task<void> look(ClientCore& core, const std::vector<std::string>& keys,
                         std::uint64_t thread, bool& found);
  bool is_held_by(std::uint64_t thread, const std::vector<std::string>& keys);
  bool lose(LockState& state, LossReason reason);  // false: it was lost already

  Observer* const observer_;
  std::size_t node_count_ = 0;
  std::vector<std::string> warnings_;
  std::shared_ptr<Notifier> notifier_;  // stays after close(), without its thread
  std::unique_ptr<Driver> driver_;
  std::unique_ptr<LockClient> locks_;  // for the loop, as what follows
  Held held_;
};

}  // namespace holdfast::detail
