/* The memory page through which the runner sets a server's clock. Guarded by a seqlock. */
#ifndef HOLDFAST_CLOCK_PAGE_H
#define HOLDFAST_CLOCK_PAGE_H

#include <stdint.h>

/* The environment variable that holds the path of the page. */
#define HOLDFAST_CLOCK_VARIABLE "HOLDFAST_CLOCK_PAGE"

struct holdfast_clock_page {
  uint32_t sequence; /* Odd while an update is in progress. */
  uint32_t unused;
  int64_t reference_wall_ns; /* The server's wall time at the reference point. */
  int64_t reference_host_ns; /* CLOCK_BOOTTIME at the reference point. */
  int64_t rate_ppm;          /* Drift relative to CLOCK_BOOTTIME since then. */
};

struct holdfast_clock_numbers {
  int64_t wall_ns;
  int64_t host_ns;
  int64_t rate_ppm;
};

/* wall = reference wall + (host - reference host) * rate */
static inline int64_t holdfast_wall_time(struct holdfast_clock_numbers numbers, int64_t host_ns) {
  __extension__ typedef __int128 wide; /* Nanoseconds times ppm can overflow 64 bits. */
  const int64_t passed = host_ns - numbers.host_ns;
  const wide gained = (wide)passed * numbers.rate_ppm / 1000000;
  return numbers.wall_ns + passed + (int64_t)gained;
}

#endif
