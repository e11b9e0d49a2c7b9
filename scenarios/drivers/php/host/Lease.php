<?php

// An acquired lock. All durations are in seconds.

declare(strict_types=1);

namespace Holdfast;

final class Lease
{
    /** Runs the callback of a lease from hold(). */
    public ?\Fiber $fiber = null;

    /**
     * @param \Closure $release Fails by throwing, or by returning false or 0.
     * @param ?string $token The value that identifies the owner on the server.
     * @param ?\Closure $held Returns whether the library considers the lock held.
     * @param ?\Closure $extend Resets the lease to the given TTL. Fails like $release.
     * @param ?\Closure $remaining Returns the time until the deadline. Required for the claim "deadline".
     */
    public function __construct(
        public readonly \Closure $release,
        public readonly ?string $token = null,
        public readonly ?\Closure $held = null,
        public readonly ?\Closure $extend = null,
        public readonly ?\Closure $remaining = null,
    ) {
    }

    /**
     * Calls $withLock($body), and keeps it inside $body until the release. Returns null if it returns without
     * having called $body.
     */
    public static function hold(\Closure $withLock): ?self
    {
        $fiber = new \Fiber($withLock);
        $fiber->start(fn () => \Fiber::suspend());
        $lease = new self(release: $fiber->resume(...));
        $lease->fiber = $fiber;
        return $fiber->isSuspended() ? $lease : null;
    }
}
