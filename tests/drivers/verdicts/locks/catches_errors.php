<?php
// A correct callback lock that catches the errors of the protected code, instead of using `finally`.
const DELETE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";

return new Holdfast\Driver(connect: function (string $host, int $port) {
    $redis = new Redis();
    $redis->connect($host, $port, 0.25, null, 0, 0.25);
    return fn (string $key, float $ttl) => Holdfast\Lease::hold(function ($body) use ($redis, $key, $ttl) {
        $token = bin2hex(random_bytes(16));
        if (!$redis->set($key, $token, ['NX', 'PX' => (int) round($ttl * 1000)])) return;
        $failure = null;
        try {
            $body();
        } catch (Throwable $failure) {
        }
        $redis->eval(DELETE, [$key, $token], 1);
        if ($failure) throw $failure;
    });
});
