<?php

// The object that a driver file returns. All durations are in seconds.

declare(strict_types=1);

namespace Holdfast;

final class Driver
{
    /**
     * @param \Closure $connect Takes the host, the port and the options. Returns a function that takes a key and a
     *     TTL, makes one attempt, and returns a Lease or null.
     * @param string $claim "none" or "deadline".
     * @param ?string $key The server key, such as 'lock:$key'. Null infers it.
     * @param bool $extend Whether leases have an extend function.
     * @param array<string, string> $versions The packages under test, for reports.
     * @param list<string> $options The names of the accepted options, which are positive numbers.
     * @param int $permits How many holders the lock admits. It must equal "permits" in the lock file.
     */
    public function __construct(
        public readonly \Closure $connect,
        public readonly string $claim = 'none',
        public readonly ?string $key = null,
        public readonly bool $extend = false,
        public readonly array $versions = [],
        public readonly array $options = [],
        public readonly int $permits = 1,
    ) {
    }
}
