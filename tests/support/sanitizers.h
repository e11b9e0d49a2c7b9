// Detects which sanitizer is enabled. GCC and clang use different macros for this.
#pragma once

#if defined(__has_feature)
#if __has_feature(address_sanitizer)
#define HOLDFAST_UNDER_ASAN
#endif
#if __has_feature(thread_sanitizer)
#define HOLDFAST_UNDER_TSAN
#endif
#endif
#if defined(__SANITIZE_ADDRESS__) && !defined(HOLDFAST_UNDER_ASAN)
#define HOLDFAST_UNDER_ASAN
#endif
#if defined(__SANITIZE_THREAD__) && !defined(HOLDFAST_UNDER_TSAN)
#define HOLDFAST_UNDER_TSAN
#endif

namespace holdfast::test {

#ifdef HOLDFAST_UNDER_ASAN
inline constexpr bool kAddressSanitizer = true;
#else
inline constexpr bool kAddressSanitizer = false;
#endif
#ifdef HOLDFAST_UNDER_TSAN
inline constexpr bool kThreadSanitizer = true;
#else
inline constexpr bool kThreadSanitizer = false;
#endif

// Why a forked child of a process with threads cannot start threads in this build, or null.
#if defined(HOLDFAST_UNDER_TSAN)
inline constexpr const char* kNoThreadsAfterFork =
    "ThreadSanitizer cannot start threads after fork()";
#elif defined(HOLDFAST_UNDER_ASAN) && !defined(__clang__)
inline constexpr const char* kNoThreadsAfterFork =
    "GCC's AddressSanitizer does not lock its allocator around fork(), so the child can hang in it";
#else
inline constexpr const char* kNoThreadsAfterFork = nullptr;
#endif

}  // namespace holdfast::test
