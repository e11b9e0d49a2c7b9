// Simulated runs of the lock library that no scenario file can describe. Each function returns what
// went wrong in the run with this seed, or "". The mutants use them too.
#pragma once

#include <cstdint>
#include <string>

namespace holdfast::random {

// 64 clients compete for a lock. A grant must cost few attempts, and all must get an equal share.
std::string check_contention(std::uint64_t seed);

// The first waiters in the queue die, give up, are cancelled or are paused. The next one must get
// the lock soon after the release.
std::string check_departed_waiters(std::uint64_t seed);

// Clients compete for a lock while other waiters are paused or dead, and while connections stall or
// are reset. The run is repeated with Wake::poll. The queue must give at least half as many grants,
// and must not leave the lock idle for much longer. No script may touch a key outside KEYS.
std::string check_queue_against_polling(std::uint64_t seed);

// A lock is handed over while a rival wants it, and the ticket arrives at two receivers. Three
// quarters of the seeds add random faults. No two leases may be valid at once, and at most one
// receiver may succeed, with the sender's fencing token. Without faults, one must. Each receiver
// must get a final answer, which is `used` only if the job is done.
std::string check_hand_over(std::uint64_t seed);

// One of three servers is down, and two receivers of a ticket each take one of the others. In the
// end, both must be told to lock afresh.
std::string check_split_hand_over(std::uint64_t seed);

// Three processes have up to 60 callers each, which wait for one lock with different options. Some
// also hold 100 other locks that use WAIT. Connections are reset or stall. The first function
// checks that each caller then gets its share, and the second counts the connections.
std::string check_no_waiter_starves(std::uint64_t seed);
std::string check_connections_stay_bounded(std::uint64_t seed);

// A client keeps taking a lock while masters fail over, and while Sentinels are outdated, dead,
// foreign, replaced or restarted without their state. Its connections are reset or stall. In the
// end, everything is deployed afresh. The first function checks that the client gets the lock from
// the current master whenever it reaches a majority of the Sentinels, and that a new client does
// too. The second checks that it never writes to a foreign master, or to a master again after it
// has written to a successor.
std::string check_master_is_found(std::uint64_t seed);
std::string check_replaced_master_is_avoided(std::uint64_t seed);

// The rest have clients without options, and a master with replicas.

// The network splits, in each of the 32 ways for 32 consecutive seeds. No acquire or renewal may
// succeed on both sides, and no key may have two holders.
std::string check_split_has_one_side(std::uint64_t seed);
// A planned failover, a rolling restart, a restart with all data, a stuck failover or a silent
// replica must cost none of up to 200 leases, and must not stop new locks for long.
std::string check_maintenance_keeps_locks(std::uint64_t seed);
// Replication stalls while a lease lives on its reprieves. The master then dies, is cut off with
// the holder, or is replaced on request. The lease must end before a rival gets the lock.
std::string check_unreplicated_lease_ends_in_time(std::uint64_t seed);
// Processes exit just after their releases, during a planned failover or while replication stalls
// before a crash. No key whose release gave `released` may be on the next master.
std::string check_released_key_stays_away(std::uint64_t seed);
// The master restarts without its data, and a new client starts. That must wait for the lost lease,
// whose holder must notice at once unless it is cut off. A first start must cost no wait.
std::string check_restart_is_waited_out(std::uint64_t seed);
// Several processes want a free lock while the only replica hangs. Each must end its call after
// unavailable_timeout, and name the replica.
std::string check_waiters_give_up_in_time(std::uint64_t seed);

}  // namespace holdfast::random
