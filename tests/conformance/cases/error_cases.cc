// Cases M1 and M2: error messages, and which error wins if several apply.
#include "tests/conformance/cases/all_cases.h"
#include "tests/conformance/harness/steps.h"
#include "tests/conformance/harness/topologies.h"

namespace holdfast::conformance {
namespace {

constexpr auto kNoAuth = "-NOAUTH Authentication required.";
constexpr auto kWrongPass = "-WRONGPASS invalid username-password pair or user is disabled.";
constexpr Connection Q{"Q", "r1"};
constexpr auto kReadOnly = "-READONLY You can't write against a read only replica.";

const Case kErrorCases[] = {
    {"M1",
     "MalformedCommandsGetSpecificErrors",
     Label::ci,
     kFrozen,
     {ask("SET k", "-ERR wrong number of arguments for 'set' command"),
      ask("CONFIG GET", "-ERR wrong number of arguments for 'config|get' command"),
      ask("NOSUCH a 'b c'", "-ERR unknown command 'NOSUCH', with args beginning with: 'a' 'b c' "),
      ask("NOSUCH \"a\\r\\nb\"",
          "-ERR unknown command 'NOSUCH', with args beginning with: 'a  b' "),
      ask("CLIENT NOPE", "-ERR unknown subcommand 'NOPE'. Try CLIENT HELP."),
      ask("SET k v 5", "-ERR syntax error"),
      ask("INCRBY k x", "-ERR value is not an integer or out of range"),
      ask("SELECT 99", "-ERR DB index is out of range"),
      ask("HELLO 4", "-NOPROTO unsupported protocol version"),
      ask("CLIENT PAUSE x", "-ERR timeout is not an integer or out of range"),
      ask("CLIENT PAUSE 1 SOME", "-ERR CLIENT PAUSE mode must be WRITE or ALL")}},

    {"M1",
     "OverflowsWrongTypesAndMissingKeysGetSpecificErrors",
     Label::ci,
     kFrozen,
     {ask("SET k 9223372036854775807", "+OK"),
      ask("INCR k", "-ERR increment or decrement would overflow"),
      ask("DECRBY k -9223372036854775808", "-ERR decrement would overflow"),
      ask("HSET h f x", ":1"), ask("HINCRBY h f 1", "-ERR hash value is not an integer"),
      ask("INCR h", "-WRONGTYPE Operation against a key holding the wrong kind of value"),
      ask("RENAME none k", "-ERR no such key"), ask("LSET none 0 v", "-ERR no such key")}},

    {"M1",
     "RequirepassRejectsMissingAndWrongPasswords",
     Label::ci,
     kFrozen,
     {ask("AUTH x",
          "-ERR AUTH <password> called without any password configured for the default user. Are "
          "you sure your configuration is correct?"),
      ask("CONFIG SET requirepass secret", "+OK"), ask(B, "GET k", kNoAuth),
      ask(B, "AUTH x", kWrongPass), ask(B, "AUTH nosuchuser secret", kWrongPass),
      ask(B, "HELLO 2 AUTH default x", kWrongPass), ask(B, "AUTH secret", "+OK"),
      ask(B, "GET k", "nil"), ask(B, "ACL WHOAMI", "'default'")}},

    // Redis checks command name, arity, AUTH, OOM, NOREPLICAS, READONLY and subscriber mode, in
    // this order. Only then does it queue a command in MULTI.
    {"M2",
     "TheFirstFailingCheckDeterminesTheError",
     Label::ci,
     kReplica,
     {ask("CONFIG SET requirepass secret", "+OK"),
      ask(B, "NOSUCH", starts_with("-ERR unknown command")),
      ask(B, "SET k", starts_with("-ERR wrong number")), ask(B, "SET k v", kNoAuth),
      ask("SET k v", "+OK"), ask("CONFIG SET min-replicas-to-write 2", "+OK"),
      ask("CONFIG SET maxmemory 1", "+OK"),
      ask("SET k v", "-OOM command not allowed when used memory > 'maxmemory'."),
      ask("DEL k", "-NOREPLICAS Not enough good replicas to write."),
      ask(R, "SET k", starts_with("-ERR wrong number")), ask(R, "SET k v FOO", kReadOnly),
      ask(R, "SUBSCRIBE c", any()), ask(R, "SET k v", kReadOnly),
      ask(R, "GET k", starts_with("-ERR Can't execute 'get'")), ask(Q, "MULTI", "+OK"),
      ask(Q, "SET k v", kReadOnly),
      ask(Q, "EXEC", "-EXECABORT Transaction discarded because of previous errors.")}},
};

}  // namespace

std::span<const Case> error_cases() { return kErrorCases; }

}  // namespace holdfast::conformance
