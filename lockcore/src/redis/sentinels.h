// Queries the Sentinels that monitor one master.
//
// A partitioned or restarted Sentinel can report a former master. A reply with an outdated config
// epoch is therefore used only if there is no better one, as after the Sentinels were reinstalled.
// A +switch-master message only triggers a new query. The address in it is ignored.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <holdfast/env.h>
#include <holdfast/redis_client.h>
#include <holdfast/task.h>
#include <holdfast/time.h>

namespace holdfast {

class Sentinels {
 public:
  class Follower {
   public:
    // Called when the master may have changed. Must not call Sentinels synchronously.
    virtual void on_failover_hint() = 0;
    virtual bool is_connected_to(const Endpoint& endpoint) const = 0;

   protected:
    ~Follower() = default;
  };
  struct Result {
    std::optional<Endpoint> master = {};
    std::uint64_t epoch = 0;
    bool outdated = false;  // `epoch` is lower than that of the last accepted reply.
    // Lists each Sentinel's failure. If all failures are permanent errors, it is the last of them.
    std::string error = {};
  };

  // `master` provides the master's name and the Sentinel addresses. `env` must outlive this object.
  Sentinels(Env& env, const Endpoint& master);
  ~Sentinels();
  Sentinels(const Sentinels&) = delete;
  Sentinels& operator=(const Sentinels&) = delete;

  // Queries up to `limit` Sentinels in turn, each with `timeout`, until one reports an up-to-date
  // address. The caller must verify the role of that server.
  static Task<Result> find_master(std::shared_ptr<Sentinels> sentinels, Duration timeout,
                                  std::size_t limit);
  std::size_t count() const noexcept { return all_.size(); }
  // Makes the epoch of `result` the reference for later replies, even if it is outdated.
  void accept(const Result& result);
  // Returns the master of the last accepted reply, if a follower is still connected to it.
  std::optional<Endpoint> master_in_use() const;

  void join(Follower& follower) { followers_.push_back(&follower); }
  void leave(Follower& follower) noexcept { std::erase(followers_, &follower); }
  // Notifies all followers except `source` that the master may have changed.
  void notify_followers(const Follower& source);

 private:
  struct Sentinel final : PushListener {
    Sentinel(Sentinels& parent, Endpoint address) : group(parent), endpoint(std::move(address)) {}
    void connected() override;
    bool disconnected() override { return !group.followers_.empty(); }
    void pushed(const Reply& message) override;

    Sentinels& group;
    const Endpoint endpoint;
    std::shared_ptr<RedisClient> commands = nullptr;
    std::shared_ptr<RedisClient> pubsub = nullptr;
  };
  void open(Sentinel& sentinel);
  void prefer(const Sentinel& sentinel);
  Result parse(const Sentinel& sentinel, const std::vector<CallResult>& results);
  void on_switch_master(const Sentinel& sentinel, std::string_view text);

  Env& env_;
  const Endpoint master_;
  std::vector<std::unique_ptr<Sentinel>> all_;  // In query order: most recent responder first.
  std::vector<Follower*> followers_;
  std::uint64_t epoch_ = 0;           // The config epoch of the last accepted reply.
  std::optional<Endpoint> accepted_;  // The master in that reply.
};

}  // namespace holdfast
