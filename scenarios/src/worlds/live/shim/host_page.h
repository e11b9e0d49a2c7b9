/* The memory page through which the runner sets a process's fsync delay, port redirections and host
 * names. Fields are written atomically. A route is published by incrementing `routes`. */
#ifndef HOLDFAST_HOST_PAGE_H
#define HOLDFAST_HOST_PAGE_H

#include <stdint.h>

/* The environment variable that holds the path of the page. */
#define HOLDFAST_HOST_VARIABLE "HOLDFAST_HOST_PAGE"

/* The formats of a server's host name and address. Each contains the server's number. */
#define HOLDFAST_SERVER_NAME "server-%u.holdfast.test"
#define HOLDFAST_SERVER_ADDRESS "127.2.0.%u"

enum { HOLDFAST_MAX_ROUTES = 64, HOLDFAST_MAX_NAMES = 255 };

struct holdfast_route {
  uint16_t port;    /* The port that the process connects to, in host byte order. */
  uint16_t through; /* The proxy port to use instead. */
};

struct holdfast_host_page {
  int64_t fsync_ns; /* Delay added to each fsync. */
  uint32_t routes;
  struct holdfast_route route[HOLDFAST_MAX_ROUTES];
  /* The names have the numbers from 1 to `names`. If there are any, the process cannot use DNS. */
  uint32_t names;
  uint32_t address_of[HOLDFAST_MAX_NAMES + 1];
  uint32_t has_tried_dns; /* Set by the process. */
};

#endif
