<?php

// A Holdfast driver for phpredis. Replace MyLock with your own lock, or import it.
// If that renews itself, set "watchdog": true in the lock file.
// scenarios/drivers/php/README.md describes this file. All durations are in seconds.

// phpcs:disable PSR1

class MyLock
{
    private string $token;

    public function __construct(private Redis $redis, private string $key)
    {
    }

    public function tryLock(float $ttl): bool
    {
        $this->token = bin2hex(random_bytes(16));
        return (bool) $this->redis->set($this->key, $this->token, ['NX', 'PX' => (int) round($ttl * 1000)]);
    }

    // This has a bug for `holdfast test` to find: the key can change owners between GET and DEL.
    public function unlock(): bool
    {
        return $this->redis->get($this->key) === $this->token && $this->redis->del($this->key) === 1;
    }
}

return new Holdfast\Driver(connect: function (string $host, int $port) {
    $redis = new Redis();
    $redis->connect($host, $port, 0.25, null, 0, 0.25);
    $locks = []; // One for each key, so that state between acquires is tested.

    // This makes one attempt. Holdfast repeats it until the wait time ends.
    return function (string $key, float $ttl) use ($redis, &$locks) {
        $lock = $locks[$key] ??= new MyLock($redis, $key);
        return $lock->tryLock($ttl) ? new Holdfast\Lease(release: $lock->unlock(...)) : null;
    };
});
