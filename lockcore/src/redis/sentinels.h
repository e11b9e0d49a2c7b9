// Sentinels: those that look after one master, and what they say of it (FID-T4 to T6).
//
// What a Sentinel answers is news that may be old: one that is cut off from the others, or comes
// back, goes on naming an earlier master. Each answer bears the epoch of its configuration, which
// grows with every failover: an answer of an earlier epoch than one heard before counts only when
// nobody answers a later one (they may have been set up anew), and then it is marked.
// What Sentinels publish (+switch-master) is a hint to ask, and is used for nothing else.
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
  // Who wants to hear of hints. Nothing that it does then calls back into Sentinels at once.
  class Follower {
   public:
    // Perhaps there is another master.
    virtual void hinted() = 0;

   protected:
    ~Follower() = default;
  };
  struct Answer {
    std::optional<Endpoint> master = {};
    std::uint64_t epoch = 0;
    bool outdated = false;  // `epoch` is an earlier one than was heard of before
    // For people: what each of them said; a refusal (is_permanent_error()) when that is all of
    // them.
    std::string why_not = {};
  };

  // `env` outlives it. `master`: the name by which they know it, and they.
  Sentinels(Env& env, const Endpoint& master);
  ~Sentinels();
  Sentinels(const Sentinels&) = delete;
  Sentinels& operator=(const Sentinels&) = delete;

  // Asks one after the other where the master is, each for at most `patience` and at most `most` of
  // them, until one names it; begins with the one that answered last. Does not say that it is one.
  static Task<Answer> ask(std::shared_ptr<Sentinels> sentinels, Duration patience,
                          std::size_t most);
  std::size_t count() const noexcept { return all_.size(); }
  // The answer is followed, outdated or not: later ones are measured by it.
  void follow(const Answer& answer) noexcept { epoch_ = answer.epoch; }

  void join(Follower& follower) { followers_.push_back(&follower); }
  void leave(Follower& follower) noexcept { std::erase(followers_, &follower); }
  // All but `knows` hear that there may be another master.
  void hint(const Follower& knows);

 private:
  struct Sentinel final : PushListener {
    Sentinel(Sentinels& its_group, Endpoint its_endpoint)
        : group(its_group), endpoint(std::move(its_endpoint)) {}
    void connected() override;
    bool disconnected() override { return !group.followers_.empty(); }
    void pushed(const Reply& message) override;

    Sentinels& group;
    const Endpoint endpoint;
    std::shared_ptr<RedisClient> commands = nullptr;
    std::shared_ptr<RedisClient> hints = nullptr;
  };
  void open(Sentinel& sentinel);
  void prefer(const Sentinel& sentinel);
  Answer read(const Sentinel& sentinel, const std::vector<CallResult>& results);
  void heard_switch(const Sentinel& sentinel, std::string_view text);

  Env& env_;
  const std::string master_;
  const bool by_tls_;                           // the masters are reached
  std::vector<std::unique_ptr<Sentinel>> all_;  // those first that answered last
  std::vector<Follower*> followers_;
  std::uint64_t epoch_ = 0;  // the latest heard of
};

}  // namespace holdfast
