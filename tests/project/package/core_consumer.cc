// Links the lock core alone, which does not need hiredis.
#include <cstdio>
#include <string>

#include <holdfast/lock_client.h>

int main() {
  const std::string reason = holdfast::validate_options("", holdfast::LockOptions(), 1);
  std::puts(reason.c_str());
  return reason.empty() ? 1 : 0;
}
