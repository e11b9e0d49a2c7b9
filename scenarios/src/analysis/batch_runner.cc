#include "scenarios/src/analysis/batch_runner.h"

#include <atomic>
#include <future>

namespace holdfast::analysis {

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

}  // namespace holdfast::analysis
