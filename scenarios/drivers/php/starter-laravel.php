<?php

// A Holdfast driver for Laravel. Replace the cache's lock with your own, which may use facades.
// If that renews itself, set "watchdog": true in the lock file.
// scenarios/drivers/php/README.md describes this file. All durations are in seconds.

$app = require __DIR__ . '/bootstrap/app.php';
$app->make(Illuminate\Contracts\Console\Kernel::class)->bootstrap();

return new Holdfast\Driver(connect: function (string $host, int $port) use ($app) {
    // Replaces all Redis connections of the application. Add any other that your lock uses.
    $server = ['host' => $host, 'port' => $port];
    $kept = Illuminate\Support\Arr::only(config('database.redis'), ['client', 'options']);
    config(['database.redis' => [...$kept, 'default' => $server, 'cache' => $server], 'cache.default' => 'redis']);
    array_map($app->forgetInstance(...), ['redis', 'cache', 'cache.store']);
    Illuminate\Support\Facades\Facade::clearResolvedInstances();
    $app['redis']->ping(); // Holdfast finds a command's line only on a connection that is already open.
    $locks = []; // One for each key, so that state between acquires is tested.

    // This makes one attempt. Holdfast repeats it until the wait time ends.
    return function (string $key, float $ttl) use (&$locks) {
        $lock = $locks[$key] ??= cache()->lock($key, (int) ceil($ttl));
        return $lock->get() ? new Holdfast\Lease(release: $lock->release(...)) : null;
    };
});
