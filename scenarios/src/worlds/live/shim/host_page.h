/* The memory page through which the runner sets a process's fsync delay and port redirections.
 * Fields are written atomically. A route is published by incrementing `routes`. */
#ifndef HOLDFAST_HOST_PAGE_H
#define HOLDFAST_HOST_PAGE_H

#include <stdint.h>

/* The environment variable that holds the path of the page. */
#define HOLDFAST_HOST_VARIABLE "HOLDFAST_HOST_PAGE"

enum { HOLDFAST_MAX_ROUTES = 64 };

struct holdfast_route {
  uint16_t port;    /* The port that the process connects to, in host byte order. */
  uint16_t through; /* The proxy port to use instead. */
};

struct holdfast_host_page {
  int64_t fsync_ns; /* Delay added to each fsync. */
  uint32_t routes;
  struct holdfast_route route[HOLDFAST_MAX_ROUTES];
};

#endif
