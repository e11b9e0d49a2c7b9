<?php

// The common hand-written lock on phpredis: SET NX PX with a uniqid() token, and a compare-and-delete script.

declare(strict_types=1);

namespace Holdfast;

if (!extension_loaded('redis')) {
    throw new \Error('phpredis is not installed; run ' . dirname(__DIR__, 2) . '/install.sh php');
}

return new Driver(
    claim: 'none',
    key: '$key',
    versions: ['phpredis' => phpversion('redis')],
    options: ['read_timeout'],
    connect: function (string $host, int $port, array $options) {
        $redis = new \Redis();
        $redis->connect($host, $port, 0, null, 0, $options['read_timeout'] ?? 0);

        return function (string $key, float $ttl) use ($redis) {
            $token = uniqid(more_entropy: true);
            if (!$redis->set($key, $token, ['NX', 'PX' => (int) round($ttl * 1000)])) {
                return null;
            }
            $script = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) or 0";
            return new Lease(token: $token, release: fn () => $redis->eval($script, [$key, $token], 1));
        };
    },
);
