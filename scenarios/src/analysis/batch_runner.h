// Divides numbered, independent runs among machines and threads. `run`, `sweep` and `test` all
// use it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

namespace holdfast::analysis {

// The runs numbered first, first + stride, first + 2 * stride, and so on. The default is all runs.
struct Share {
  std::uint64_t first = 0;
  std::uint64_t stride = 1;

  // Returns how many of the runs 0 to `runs` - 1 belong to the share. The result may be zero.
  std::uint64_t size(std::uint64_t runs) const {
    return first < runs ? (runs - first - 1) / stride + 1 : 0;
  }
  // Returns the number of the share's run `index`, counted from 0.
  std::uint64_t operator[](std::uint64_t index) const { return first + index * stride; }
};

// Starts work(0) to work(count - 1) in that order, on up to `jobs` threads including the caller's.
// Waits for all, and rethrows the first exception.
void for_each_index(std::size_t count, unsigned jobs, const std::function<void(std::size_t)>& work);

// Deals the runs of `share` below `runs` to at most `jobs` threads. Each thread calls `work` once,
// with its own Share. Returns the sum of the results, by their add(). If add() is commutative and
// associative, the sum over all shares does not depend on how the runs were divided.
template <class Work>
auto run_batch(std::uint64_t runs, Share share, unsigned jobs, const Work& work) {
  using Result = decltype(work(share));
  const std::uint64_t threads =
      std::max<std::uint64_t>(1, std::min<std::uint64_t>(jobs, share.size(runs)));
  std::vector<Result> parts(threads);
  for_each_index(threads, jobs, [&](std::size_t thread) {
    parts[thread] = work(Share{share[thread], share.stride * threads});
  });

  Result sum;
  for (const Result& part : parts) sum.add(part);
  return sum;
}

}  // namespace holdfast::analysis
