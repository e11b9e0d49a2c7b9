/* The page that the cluster and a server's host share: how slow its disk is, and which ports it
 * reaches by way of which others. Each number is written at once; a route counts when `routes` says
 * so. */
#ifndef HOLDFAST_HOST_PAGE_H
#define HOLDFAST_HOST_PAGE_H

#include <stdint.h>

/* Names the file that holds the page, in the server's environment. */
#define HOLDFAST_HOST_VARIABLE "HOLDFAST_HOST_PAGE"

enum { HOLDFAST_MAX_ROUTES = 64 };

struct holdfast_route {
  uint16_t port;    /* of 127.0.0.1, in host byte order: where the server wants to connect ... */
  uint16_t through; /* ... and where it is led */
};

struct holdfast_host_page {
  int64_t fsync_ns; /* each fsync takes this much longer */
  uint32_t routes;
  struct holdfast_route route[HOLDFAST_MAX_ROUTES];
};

#endif
