#include "sim/fake_redis.h"

#include <stdexcept>
#include <string>

#include "sim/world.h"

namespace holdfast::sim {
namespace {

constexpr history::NodeId kNode = 1;
constexpr history::ActorId kTest = 1;
constexpr std::uint64_t kMaxEvents = 10'000'000;
constexpr Duration kCallTimeout = std::chrono::minutes(1);

WorldPlan plan(const ServerOptions& options) {
  WorldPlan plan;
  plan.nodes.resize(1);
  plan.nodes[0].server = options;
  plan.nodes[0].server.name = FakeRedis::kName;
  plan.nodes[0].server.node = kNode;
  plan.clients.push_back({"test", kTest});
  plan.latency = {Duration::zero(), Duration::zero()};
  return plan;
}

Task<void> idle() { co_return; }

Task<void> set_when_done(Task<void> task, bool& done) {
  co_await std::move(task);
  done = true;
}

Task<Reply> send_command(std::shared_ptr<RedisClient> client, Command command, Instant deadline) {
  auto result = co_await Call(*client, std::move(command), deadline);
  co_return std::move(result.reply);
}

}  // namespace

struct FakeRedis::State final : ServerObserver, ProcessHooks {
  explicit State(const ServerOptions& options) : world(*this, *this) {
    world.reset(plan(options), 1);
    world.process(kTest).start([](Env&) { return idle(); });
  }

  FailpointAction at_failpoint(history::ActorId, Failpoint, std::uint64_t) override {
    return FailpointAction::proceed;
  }
  void paused(history::ActorId, std::optional<ThreadRole>) override {}
  void resumed(history::ActorId, std::optional<ThreadRole>) override {}
  void crashed(history::ActorId) override {}

  World world;
};

FakeRedis::FakeRedis(RedisVersion version)
    : FakeRedis(ServerOptions{.name = {}, .version = version}) {}
FakeRedis::FakeRedis(const ServerOptions& options) : state_(std::make_unique<State>(options)) {}
FakeRedis::~FakeRedis() = default;

Env& FakeRedis::env() { return state_->world.process(kTest).env(); }
RedisServer& FakeRedis::server() { return state_->world.server(kNode); }

std::shared_ptr<RedisClient> FakeRedis::client() {
  return env().connect({std::string(kName)}, Role::commands);
}

Reply FakeRedis::call(Command command) {
  return run(send_command(client(), std::move(command), env().now() + kCallTimeout));
}

void FakeRedis::advance(Duration by) {
  Kernel& kernel = state_->world.kernel();
  kernel.advance(kernel.now() + by);
}

void FakeRedis::spawn(Task<void> task) { env().spawn(std::move(task), ThreadRole::caller); }

void FakeRedis::run(Task<void> task) {
  bool done = false;
  spawn(set_when_done(std::move(task), done));
  run_until([&done] { return done; });
}

void FakeRedis::run_until(const std::function<bool()>& done) {
  Kernel& kernel = state_->world.kernel();
  for (std::uint64_t events = 0; !done(); ++events) {
    const Kernel::End end = kernel.run(SimTime::max(), 1);
    if ((end == Kernel::End::idle && !done()) || events == kMaxEvents) {
      throw std::logic_error(
          "FakeRedis::run: the coroutine did not finish; check for an endless wait");
    }
  }
}

}  // namespace holdfast::sim
