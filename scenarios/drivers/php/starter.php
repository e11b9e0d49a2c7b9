<?php

// A Holdfast driver. Replace tryLock() and unlock() with your own code, or require it.
// scenarios/drivers/php/README.md describes this file. All durations are in seconds.

// phpcs:disable PSR1.Files.SideEffects

declare(strict_types=1);

use Holdfast\Driver;
use Holdfast\Lease;

function tryLock(Redis $redis, string $key, float $ttl): ?string
{
    $token = bin2hex(random_bytes(16));
    return $redis->set($key, $token, ['NX', 'PX' => (int) round($ttl * 1000)]) ? $token : null;
}

// This has a bug for `holdfast test` to find: the key can change owners between GET and DEL.
function unlock(Redis $redis, string $key, string $token): bool
{
    return $redis->get($key) === $token && $redis->del($key) === 1;
}

return new Driver(
    claim: 'none', // The lock does not report how long it is valid.
    connect: function (string $host, int $port) {
        $redis = new Redis();
        $redis->connect($host, $port, 0.25, null, 0, 0.25);

        // This makes one attempt. The host repeats it until the wait time ends.
        return function (string $key, float $ttl) use ($redis) {
            $token = tryLock($redis, $key, $ttl);
            return $token === null ? null : new Lease(token: $token, release: fn () => unlock($redis, $key, $token));
        };
    },
);
