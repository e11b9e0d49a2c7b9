#include "scenarios/src/engine/runner.h"

#include <algorithm>
#include <atomic>
#include <exception>
#include <future>
#include <map>
#include <mutex>
#include <vector>

#include <holdfast/detail/assert.h>

#include "scenarios/src/util/stop.h"

namespace holdfast::engine {
namespace {

class Runner {
 public:
  Runner(std::uint64_t count, const RunnerOptions& options)
      : options_(options), turns_(options.share.size(count)) {}

  bool run(const RunTrial& trial) {
    const std::uint64_t threads = std::min<std::uint64_t>(options_.jobs, turns_);
    for_each_index(threads, options_.jobs, [&](std::size_t) { work(trial); });

    // An abandoned trial leaves a gap in the numbers. Add the finished trials behind that gap.
    const bool has_gap = !has_ended_ && added_turns_ < turns_;
    while (!waiting_.empty() && !has_ended_) add_first_waiting();
    return !has_gap;
  }

 private:
  // NOLINTNEXTLINE(performance-unnecessary-value-param): each thread needs its own copy.
  void work(RunTrial trial) {
    const ShouldStop should_stop = [this] { return has_ended_ || options_.should_stop(); };
    for (std::uint64_t turn = 0; (turn = next_turn_++) < turns_;) {
      AddResult add;
      try {
        if (!util::run_unless(should_stop, [&] { add = trial(options_.share[turn]); })) return;
      } catch (const std::exception&) {
        add = [failure = std::current_exception()]() -> Next { std::rethrow_exception(failure); };
      }

      const std::lock_guard lock(mutex_);
      waiting_.emplace(turn, std::move(add));
      while (waiting_.contains(added_turns_) && !has_ended_) add_first_waiting();
    }
  }

  void add_first_waiting() {
    const auto first = waiting_.extract(waiting_.begin());
    try {
      has_ended_ = first.mapped()() == Next::stop;
    } catch (...) {
      has_ended_ = true;
      throw;
    }
    ++added_turns_;
    options_.on_progress();
  }

  const RunnerOptions& options_;
  const std::uint64_t turns_;  // A turn is a position in options_.share.
  std::atomic<std::uint64_t> next_turn_ = 0;
  std::atomic<bool> has_ended_ = false;  // The source has asked to stop, or has thrown.

  std::mutex mutex_;                            // Guards the rest.
  std::map<std::uint64_t, AddResult> waiting_;  // Finished trials behind an unfinished one.
  std::uint64_t added_turns_ = 0;
};

}  // namespace

bool run_in_order(std::uint64_t count, const RunnerOptions& options, const RunTrial& trial) {
  HOLDFAST_CHECK(options.jobs > 0 && options.share.stride > 0);
  return Runner(count, options).run(trial);
}

std::optional<std::uint64_t> find_seed(
    const model::Scenario& scenario, Seeds seeds,
    const std::function<bool(const history::History&, const check::CheckResult&)>& is_wanted) {
  std::optional<std::uint64_t> found;
  const auto observe = [&](const simulated::SimRun& run, const check::CheckResult& result) {
    return is_wanted(run.history(), result);
  };
  const auto add = [&](std::uint64_t seed, bool wanted) {
    if (wanted) found = seed;
    return wanted ? Next::stop : Next::go_on;
  };
  if (!run_seeds(scenario, seeds, {.should_stop = util::stop_condition()}, observe, add)) {
    throw util::Stopped();
  }
  return found;
}

void for_each_index(std::size_t count, unsigned jobs,
                    const std::function<void(std::size_t)>& work) {
  std::atomic<std::size_t> next{0};
  const auto take_work = [&] {
    for (std::size_t i = next++; i < count; i = next++) work(i);
  };

  std::vector<std::future<void>> others;
  for (unsigned job = 1; job < jobs && job < count; ++job) {
    others.push_back(std::async(std::launch::async, take_work));
  }
  take_work();
  for (auto& other : others) other.get();
}

double seconds_since(std::chrono::steady_clock::time_point start) {
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
}

}  // namespace holdfast::engine
