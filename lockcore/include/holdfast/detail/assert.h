// Assertions for internal invariants. They stay enabled in release builds.
#pragma once

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <utility>

// Aborts if `condition` is false. Prints the condition, its location and, during a simulated run,
// the seed. Use it for programming errors only, never for input or for server replies.
#define HOLDFAST_CHECK(condition) \
  ((condition) ? void() : ::holdfast::detail::check_failed(#condition, __FILE__, __LINE__))

// Aborts like a failed HOLDFAST_CHECK. Marks code that cannot be reached.
#define HOLDFAST_UNREACHABLE() ::holdfast::detail::check_failed("unreachable", __FILE__, __LINE__)

namespace holdfast::detail {

// While an instance exists, a failed check on the same thread prints its seed. Scopes may nest.
class SeedScope {
 public:
  explicit SeedScope(std::uint64_t seed) : seed_(seed), outer_(std::exchange(current_, &seed_)) {}
  ~SeedScope() { current_ = outer_; }
  SeedScope(const SeedScope&) = delete;
  SeedScope& operator=(const SeedScope&) = delete;

  // Returns the seed of the innermost scope on this thread, or null if there is none.
  static const std::uint64_t* current() { return current_; }

 private:
  static inline thread_local const std::uint64_t* current_ = nullptr;
  const std::uint64_t seed_;
  const std::uint64_t* const outer_;
};

[[noreturn, gnu::cold]] inline void check_failed(const char* condition, const char* file,
                                                 int line) {
  std::fprintf(stderr, "holdfast: internal check failed at %s:%d: %s\n", file, line, condition);
  if (const std::uint64_t* seed = SeedScope::current()) {
    std::fprintf(stderr, "holdfast: the simulated run had seed %llu; the same command repeats it\n",
                 static_cast<unsigned long long>(*seed));
  }
  std::abort();
}

}  // namespace holdfast::detail
