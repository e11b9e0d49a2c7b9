<?php

// Uses the Redis client before the snapshot, so that no run compiles its classes again. None of the
// driver's own code runs here. phpredis is an extension, and needs no warm-up.

declare(strict_types=1);

namespace Holdfast;

final class WarmUp
{
    public static function usePredis(array $node): void
    {
        if (!class_exists(\Predis\Client::class)) {
            return;
        }
        try {
            $client = new \Predis\Client($node);
            $client->set('warm-up', 'token', 'PX', 1000, 'NX');
            $client->get('warm-up');
            $client->eval("return redis.call('DEL', KEYS[1])", 1, 'warm-up');
            $client->evalsha(str_repeat('0', 40), 0);
        } catch (\Throwable) {
            // The last command always fails. After another failure, the runs are only slower.
        }
    }
}
