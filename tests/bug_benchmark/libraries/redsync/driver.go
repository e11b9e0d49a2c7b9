//go:build ignore

// redsync on go-redis 8, which all tested versions support. A Mutex has no automatic renewal.
package main

import (
	"context"
	"errors"
	"math"
	"math/rand"
	"strings"
	"time"

	"github.com/go-redis/redis/v8"
	"github.com/go-redsync/redsync/v4"
	pools "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v8"
)

// Version 4.3.0 does not tell the holder its deadline.
type withDeadline interface{ Until() time.Time }

func describe(config *Config) Description {
	claim := "none"
	if _, ok := any(&redsync.Mutex{}).(withDeadline); ok {
		claim = "deadline"
	}
	return Description{
		Claim: claim, Wait: "limited", Key: "$key",
		MultipleNodes: true, Sentinel: true, Cluster: true, Extend: true, Cancel: true,
		Modules: []string{"github.com/go-redsync/redsync/v4", "github.com/go-redis/redis/v8"},
	}
}

func newPool(node Node) pools.Pool {
	seeds := node.Sentinels
	if seeds == nil {
		seeds = append([]Node{node}, node.Cluster...)
	}
	options := redis.UniversalOptions{MasterName: node.Master}
	for _, seed := range seeds {
		options.Addrs = append(options.Addrs, seed.Address())
	}
	return goredis.NewPool(redis.NewUniversalClient(&options))
}

// isRefusal tells a taken lock from an error. It matches text, because old versions lack ErrTaken.
func isRefusal(err error) bool {
	return errors.Is(err, redsync.ErrFailed) ||
		err != nil && strings.HasPrefix(err.Error(), "lock already taken")
}

func connect(config *Config, nodes []Node) (Acquire, error) {
	var all []pools.Pool
	for _, node := range nodes {
		all = append(all, newPool(node))
	}
	locks := redsync.New(all...)

	// The default delay is also uniform, from 50 to 250 ms.
	delay := redsync.WithRetryDelayFunc(func(int) time.Duration {
		return time.Duration((0.5 + rand.Float64()) * float64(config.Retry))
	})

	return func(ctx context.Context, request Request) (*Lease, error) {
		// The context ends the wait. A wait of zero is one try.
		tries := 1
		if request.Wait > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, request.Wait)
			defer cancel()
			tries = math.MaxInt
		}

		expiry := redsync.WithExpiry(request.TTL)
		mutex := locks.NewMutex(request.Key, expiry, redsync.WithTries(tries), delay)
		if err := mutex.LockContext(ctx); isRefusal(err) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}

		lease := &Lease{Release: mutex.Unlock, Extend: mutex.Extend, Token: mutex.Value()}
		if timed, ok := any(mutex).(withDeadline); ok {
			lease.ExpiresAt = timed.Until
		} else {
			lease.Held = mutex.Valid
		}
		return lease, nil
	}, nil
}
