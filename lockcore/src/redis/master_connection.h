// MasterConnection: RedisClient to whoever is the master by now, as Sentinels say (FID-T4 to T9).
//
// Before each new connection the Sentinels are asked, and on it ROLE: what does not say "master" is
// not used. They are asked again when the connection is lost, when an answer makes doubtful that
// this is the master (rediscover_master()), when they publish that it is another one, and before a
// call when the last answer is kNamedFor old: a hint that is lost costs no more than that.
//
// What no client can see: a master that was frozen, cut off or started again goes on saying
// "master" and taking writes until a Sentinel tells it otherwise, about ten seconds long (FID-T7 to
// T9), and nobody may be there to say that it is replaced: when no Sentinel answers, the connection
// that is there is used on. What such a master grants is lost. LockOptions::replicas makes it rare:
// a master that no replica follows any more grants nothing then.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <string>

#include <holdfast/env.h>
#include <holdfast/redis_client.h>
#include <holdfast/task.h>
#include <holdfast/time.h>

#include "lockcore/src/redis/sentinels.h"

namespace holdfast {

class MasterConnection final : public RedisClient,
                               public Sentinels::Follower,
                               public std::enable_shared_from_this<MasterConnection> {
 public:
  // No call is sent to a master that no Sentinel has named for so long, while one answers.
  static constexpr Duration kNamedFor = std::chrono::seconds(1);

  // `env` outlives it. Looks for the master when it is needed.
  MasterConnection(Env& env, std::shared_ptr<Sentinels> sentinels);
  ~MasterConnection() override;

  // While it is not known who is the master, calls wait; those that do until their deadline, or
  // until all Sentinels or the master refuse for good, are not executed, and the text says why. For
  // a mere look whether it is still the same they wait half of their time at most, and so do in
  // doubt those that go all the same (DuringDiscovery): then they are sent where the connection
  // leads, if there is one. What takes a lock waits for the end of the doubt.
  void submit(Exchange& exchange) override;
  void abandon(Exchange& exchange) noexcept override;
  std::uint64_t generation() const noexcept override { return generation_; }
  void close() noexcept override;
  void rediscover_master() override;
  void listen(PushListener* listener) noexcept override { listener_ = listener; }
  void send_pubsub(Command command) override;

  // -- for the Sentinels
  void hinted() override;

 private:
  // One connection, as long as it lasts: it is not made a second time, because another server may
  // answer then.
  struct Line final : PushListener {
    Line(MasterConnection& its_owner, Endpoint its_endpoint);
    Line(const Line&) = delete;
    Line& operator=(const Line&) = delete;
    ~Line();
    void connected() override;
    bool disconnected() override;
    void pushed(const Reply& message) override;

    MasterConnection& owner;
    const Endpoint endpoint;
    const std::shared_ptr<RedisClient> client;
    bool up = false;
    bool over = false;
  };
  struct Waiting {
    Exchange* exchange;
    std::uint64_t number;
    Timer deadline;
  };

  bool is_up() const noexcept { return line_ != nullptr && !line_->over; }
  void wait(Exchange& exchange, Instant until, const std::string& text);
  void search(Duration patience, bool polls);
  static Task<void> run_search(std::shared_ptr<MasterConnection> self, Duration patience,
                               bool polls);
  static Task<void> question_line(std::shared_ptr<MasterConnection> self, Duration patience);
  static Task<void> move(std::shared_ptr<MasterConnection> self, Endpoint named, Duration patience);
  bool leads_to(const Endpoint& endpoint) const;
  void adopt(std::unique_ptr<Line> line);
  void drop_line();
  void line_lost();
  static Task<void> listen_again(std::shared_ptr<MasterConnection> self, Instant at);
  void tell_disconnected();
  void explain(std::string why_not);
  void end_waiting() noexcept;
  static Task<void> go_unsure(std::shared_ptr<MasterConnection> self, std::uint64_t number,
                              Instant at);
  const Exchange* overtaken(std::list<Waiting>::const_iterator entry, Instant now) const;
  void send(std::list<Waiting>::iterator entry);
  void send_waiting();

  Env& env_;
  const std::shared_ptr<Sentinels> sentinels_;
  std::unique_ptr<Line> line_;  // to the master; lines that are over stay until the next one
  Instant adopted_at_{};        // when it was found to be the master
  Instant named_at_{};          // when the question was sent that named it last
  std::uint64_t doubts_ = 0;    // so many reasons to ask again, so far
  bool doubted_ = false;
  bool searching_ = false;
  bool closed_ = false;
  std::uint64_t generation_ = 0;
  std::list<Waiting> waiting_;  // until it is known who is the master, oldest first
  std::uint64_t waited_ = 0;    // so many calls, so far
  std::string why_not_;
  PushListener* listener_ = nullptr;
  bool listens_ = false;  // the listener wants a connection
};

}  // namespace holdfast
