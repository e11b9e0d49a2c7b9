// The whole runtime on a processor that it does not support. It answers the handshake with an
// error.
#include <cstdio>

int main() {
  dprintf(
      3, "%s\n",
      R"({"type":"error","message":"the simulation runtime needs an x86-64 or arm64 processor; )"
      R"(use such a machine, or set \"worlds\" to [\"live\"] and use run --world live"})");
  return 1;
}
