//go:build ignore

// bsm/redislock on go-redis 8. A Lock has no automatic renewal, and only the server knows its TTL.
package main

import (
	"context"
	"errors"

	"github.com/bsm/redislock"
	"github.com/go-redis/redis/v8"
)

func describe(config *Config) Description {
	return Description{
		Claim: "none", Wait: "limited", Key: "$key",
		Sentinel: true, Cluster: true, Extend: true, Cancel: true,
		Modules: []string{"github.com/bsm/redislock", "github.com/go-redis/redis/v8"},
	}
}

func newClient(node Node) redis.UniversalClient {
	seeds := node.Sentinels
	if seeds == nil {
		seeds = append([]Node{node}, node.Cluster...)
	}
	options := redis.UniversalOptions{MasterName: node.Master}
	for _, seed := range seeds {
		options.Addrs = append(options.Addrs, seed.Address())
	}
	return redis.NewUniversalClient(&options)
}

// outcome returns false without an error if the lock is taken or lost.
func outcome(err error) (bool, error) {
	if errors.Is(err, redislock.ErrNotObtained) || errors.Is(err, redislock.ErrLockNotHeld) {
		return false, nil
	}
	return err == nil, err
}

func connect(config *Config, nodes []Node) (Acquire, error) {
	locks := redislock.New(newClient(nodes[0]))

	return func(ctx context.Context, request Request) (*Lease, error) {
		// The context ends the wait. A wait of zero is one try.
		var options redislock.Options
		if request.Wait > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, request.Wait)
			defer cancel()
			options.RetryStrategy = redislock.LinearBackoff(config.Retry)
		}

		lock, err := locks.Obtain(ctx, request.Key, request.TTL, &options)
		if obtained, err := outcome(err); !obtained {
			return nil, err
		}

		holding := context.Background()
		return &Lease{
			Release: func() (bool, error) { return outcome(lock.Release(holding)) },
			Extend:  func() (bool, error) { return outcome(lock.Refresh(holding, request.TTL, nil)) },
			Held: func() (bool, error) {
				remaining, err := lock.TTL(holding)
				return remaining > 0, err
			},
			Token: lock.Token(),
		}, nil
	}, nil
}
