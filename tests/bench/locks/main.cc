// Compares the lock library with raw hiredis, redis-benchmark and other lock libraries, using local
// servers. Each result is a ratio of two measurements from the same run.
//
//   build/release/tests/holdfast_lock_bench [PART...]
//
// See kParts for the names. Exits with 1 if a goal was missed, or 2 for an unknown part.
#include <cstdio>
#include <cstring>
#include <exception>

#include "tests/bench/locks/measure.h"

namespace {

struct Part {
  const char* name;
  bool (*run)();
};
constexpr Part kParts[] = {
    {"one-thread", holdfast::bench::one_thread}, {"threads", holdfast::bench::many_threads},
    {"coroutines", holdfast::bench::coroutines}, {"redlock", holdfast::bench::redlock},
    {"peers", holdfast::bench::peers},           {"held", holdfast::bench::held_locks},
    {"cluster", holdfast::bench::cluster},       {"replica", holdfast::bench::with_replica},
};

bool wanted(const Part& part, int count, char** names) {
  if (count == 0) return true;
  for (int i = 0; i < count; ++i) {
    if (std::strcmp(part.name, names[i]) == 0) return true;
  }
  return false;
}

bool exists(const char* name) {
  for (const Part& part : kParts) {
    if (std::strcmp(part.name, name) == 0) return true;
  }
  return false;
}

}  // namespace

int main(int argc, char** argv) {
  for (int i = 1; i < argc; ++i) {
    if (exists(argv[i])) continue;
    std::fprintf(stderr, "no part '%s'; parts:", argv[i]);
    for (const Part& part : kParts) std::fprintf(stderr, " %s", part.name);
    std::fprintf(stderr, "\n");
    return 2;
  }
  bool met = true;
  for (const Part& part : kParts) {
    if (!wanted(part, argc - 1, argv + 1)) continue;
    try {
      met = part.run() && met;
    } catch (const std::exception& error) {
      std::printf("MISS %s: %s\n", part.name, error.what());
      met = false;
    }
  }
  return met ? 0 : 1;
}
