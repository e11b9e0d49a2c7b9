/* An LD_PRELOAD library that delays fsync and redirects outgoing connections to the proxy, as set
 * in a shared page (host_page.h). The process still sees and announces only real addresses. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "host_page.h"

static const struct holdfast_host_page* page;

__attribute__((constructor)) static void map_page(void) {
  const char* file = getenv(HOLDFAST_HOST_VARIABLE);
  if (file == NULL) return;
  const int descriptor = open(file, O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return;
  void* memory = mmap(NULL, sizeof *page, PROT_READ, MAP_SHARED, descriptor, 0);
  close(descriptor);
  if (memory != MAP_FAILED) page = memory;
}

static void delay_fsync(void) {
  if (page == NULL) return;
  const int64_t ns = __atomic_load_n(&page->fsync_ns, __ATOMIC_RELAXED);
  struct timespec left = {ns / 1000000000, ns % 1000000000};
  while (ns > 0 && nanosleep(&left, &left) != 0 && errno == EINTR) continue;
}

int fsync(int descriptor) {
  delay_fsync();
  return (int)syscall(SYS_fsync, descriptor);
}

int fdatasync(int descriptor) {
  delay_fsync();
  return (int)syscall(SYS_fdatasync, descriptor);
}

static uint16_t routed_port(uint16_t port) {
  const uint32_t routes = page == NULL ? 0 : __atomic_load_n(&page->routes, __ATOMIC_ACQUIRE);
  for (uint32_t i = 0; i < routes; ++i) {
    if (page->route[i].port == port) return page->route[i].through;
  }
  return port;
}

/* Replaces libc's connect(). An IPv4 connection to a routed port goes to the proxy instead. */
int connect(int descriptor, const struct sockaddr* address, socklen_t length) {
  struct sockaddr_in to;
  if (address->sa_family == AF_INET && length >= sizeof to) {
    memcpy(&to, address, sizeof to);
    to.sin_port = htons(routed_port(ntohs(to.sin_port)));
    address = (const struct sockaddr*)&to;
    length = sizeof to;
  }
  return (int)syscall(SYS_connect, descriptor, address, length);
}
