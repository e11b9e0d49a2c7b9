// Finds the master through Sentinel. One rule decides, for every connection of a client:
//
//   The client follows the majority of its Sentinels, and never one Sentinel against the others.
//
// - Its Sentinels, the members, are those that name its master, and those that they list. A member
//   with a higher config epoch speaks for the majority, which has elected it and adopts that epoch.
//   Any other Sentinel is ignored, and so are the Sentinels that it lists.
// - A majority needs no higher epoch, because epochs start again when Sentinels lose their files.
// - A client that has no master takes the majority of whichever Sentinels reply. That applies at
//   the start, and once its master is gone and no Sentinel names it. If they disagree and none has
//   a majority, its calls fail and say so.
//
// The client asks all Sentinels at once, and late replies count too. It asks again after a lost
// connection, an error that suggests a failover, or a Sentinel's message. It also asks before a
// call if its answer is older than a second, because messages can be lost. It learns the Sentinels
// that the members list, and forgets them when a majority no longer does. A server must confirm
// with ROLE that it is a master, and stays in use while no Sentinel replies.
//
// Redis's guidelines for clients (https://redis.io/docs/latest/develop/reference/sentinel-clients/)
// take the first reply, as go-redis and Lettuce do. That is enough for a cache, but not for a lock,
// which an old or a foreign master can grant too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <holdfast/env.h>
#include <holdfast/redis_client.h>
#include <holdfast/task.h>
#include <holdfast/time.h>

#include "lockcore/src/async/signal.h"
#include "lockcore/src/redis/sentinel_reports.h"

namespace holdfast {

struct SentinelPolicy {
  // The caller has each write confirmed, by all replicas or by confirm_master(). Silent Sentinels
  // then count against the first master, but a new connection to a known master needs no reply.
  bool requires_majority = false;
  bool watches_failovers = false;  // Sentinels::is_failing_over() hears of a failover as it starts.
  bool watches_replicas = false;   // Enables are_replicas_down() and knew_earlier_master().
  std::function<void(const std::string&)> warn = {};
  std::function<void()> on_failover = {};  // Called when earliest_failover() is revoked.
  std::function<void()> on_move = {};      // Called when the client follows another master.
};

class Sentinels : public std::enable_shared_from_this<Sentinels> {
 public:
  // How long an answer is used without asking again.
  static constexpr Duration kAnswerTtl = std::chrono::seconds(1);
  // Sentinels pass a new epoch on every 2 s. Until then, a majority can still report the old one.
  static constexpr Duration kEpochSpreadsWithin = std::chrono::seconds(5);

  class Follower {
   public:
    // Called when the master may have changed. Returns true if it will call find_master(). Must not
    // call Sentinels synchronously.
    virtual bool on_failover_hint() = 0;

   protected:
    ~Follower() = default;
  };
  struct Result {
    std::optional<Endpoint> master = {};  // Unset if the client must not connect to any.
    bool is_confirmed = false;            // A Sentinel has just reported this one.
    // Lists each Sentinel's reply, unless one of them names `master`. If all replies are permanent
    // errors, it is the last of them.
    std::string error = {};
  };

  // `master` provides the master's name and the Sentinel addresses. `env` must outlive this object.
  Sentinels(Env& env, const Endpoint& master, SentinelPolicy policy = {});
  Sentinels(const Sentinels&) = delete;
  Sentinels& operator=(const Sentinels&) = delete;

  // Asks the Sentinels, for at most `timeout`. The caller must verify the role of the result, and
  // pass that to on_role().
  static Task<Result> find_master(std::shared_ptr<Sentinels> self, Duration timeout);
  void on_role(const Endpoint& server, const CallResult& role);
  // Returns true if the client now follows another master than `server`.
  bool is_replaced(const Endpoint& server) const;
  // Returns how often the client has gone from one master to another.
  std::uint64_t moves() const noexcept { return moves_; }
  // Returns when the latest find_master() that has finished began.
  Instant asked_at() const noexcept { return asked_at_; }

  // Returns true if a majority, asked after this call began, names and reaches the client's master
  // by `deadline`. Concurrent calls share their questions.
  static Task<bool> confirm_master(std::shared_ptr<Sentinels> self, Instant deadline);
  // Returns true if a member has reported within `max_age` that it is replacing the master.
  bool is_failing_over(Duration max_age) const;
  // Returns the time before which the Sentinels cannot begin a failover unless they are told to.
  // Returns Instant::min() if the client would not hear of that.
  Instant earliest_failover() const noexcept { return earliest_failover_; }
  // Returns how many replicas the Sentinels know, including those that are down.
  int known_replicas() const noexcept { return known_replicas_; }
  // Returns true if a member has known another process at the master's address than `run_id`, which
  // has started after `started`.
  bool knew_earlier_master(std::string_view run_id, Instant started) const;
  // Returns true if a majority regards all replicas of the master as down.
  bool are_replicas_down() const noexcept { return are_replicas_down_; }
  // Returns true if no majority has replied to any survey for more than kAnswerTtl.
  bool lacks_majority() const noexcept { return lacks_majority_; }

  void join(Follower& follower) { followers_.push_back(&follower); }
  void leave(Follower& follower) noexcept { std::erase(followers_, &follower); }
  void stop_callbacks() noexcept {
    policy_.warn = nullptr;
    policy_.on_failover = policy_.on_move = nullptr;
  }

 private:
  struct Sentinel;
  struct Survey;
  struct Question;

  void add_to_survey(const std::shared_ptr<Survey>& survey, const std::shared_ptr<Sentinel>& one);
  static Task<void> ask(std::shared_ptr<Sentinels> self, std::shared_ptr<Survey> survey,
                        std::shared_ptr<Sentinel> sentinel, bool is_expected);
  static Task<void> ask_in_background(std::shared_ptr<Sentinels> self, Duration timeout);
  void start_background_survey(Duration timeout);
  void on_message(Sentinel& from, const Reply& message);
  std::optional<SentinelReport> read_report(Survey& survey, Sentinel& sentinel,
                                            const std::vector<CallResult>& results) const;
  void record(Survey& survey, Sentinel& sentinel, const std::vector<CallResult>& results);
  void conclude(const std::shared_ptr<Survey>& survey);
  Result result_of(const Survey& survey) const;

  bool is_member(const SentinelReport& report) const { return members_.contains(report.id); }
  bool has_no_master(const Survey& survey) const;
  void follow_first_master(const Survey& survey);
  void follow_majority(const Survey& survey);
  void follow(const SentinelReport& report, const Survey& survey);
  void add_members(const Survey& survey);
  void count_majority(const Survey& survey);
  void revoke_earliest_failover();
  void update_addresses(const std::shared_ptr<Survey>& survey);
  void warn_of_dissent(const Survey& survey);
  void warn(const std::string& text) const;
  bool notify_followers();

  Env& env_;
  const Endpoint master_;
  SentinelPolicy policy_;
  std::vector<std::shared_ptr<Sentinel>> all_;
  std::vector<Follower*> followers_;
  std::set<std::string> members_;        // By SentinelReport::id.
  std::optional<SentinelReport> known_;  // A member's latest report of the client's master.
  Instant known_at_{};                   // When that was asked for.
  bool is_master_gone_ = false;          // It has failed its latest ROLE check.
  bool are_replicas_down_ = false, lacks_majority_ = false;
  bool may_miss_failover_ = false;  // A Sentinel denies the messages that announce one.
  int known_replicas_ = 0;
  std::uint64_t moves_ = 0;
  Instant earliest_failover_ = Instant::min();
  Instant asked_at_{};
  Instant members_due_{};                  // When to ask for the other Sentinels again.
  std::optional<Instant> minority_since_;  // Since when no majority has replied.

  // Surveys are numbered from 1. These are the latest of each kind.
  std::uint64_t started_ = 0, finished_ = 0, confirmed_ = 0;
  int background_surveys_ = 0;
  Signal progress_{env_};  // Notified when confirmed_ or background_surveys_ changes.
};

}  // namespace holdfast
