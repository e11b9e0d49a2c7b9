//go:build ignore

// rueidislock. A lock is a majority of three keys, so the driver declares no single key. It always
// renews itself, and its context ends when it is lost. The option noLoop sets NoLoopTracking.
package main

import (
	"context"
	"errors"
	"time"

	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidislock"
)

var option rueidislock.LockerOption

func describe(config *Config) Description {
	option.KeyValidity = config.TTL
	option.NoLoopTracking = Option(config, "noLoop", false)
	return Description{
		Claim: "until_lost", Wait: "limited",
		Watchdog: true, Sentinel: true, Cluster: true, Cancel: true,
		Modules: []string{"github.com/redis/rueidis"},
	}
}

func clientOption(node Node) rueidis.ClientOption {
	seeds := node.Sentinels
	if seeds == nil {
		seeds = append([]Node{node}, node.Cluster...)
	}
	client := rueidis.ClientOption{Sentinel: rueidis.SentinelOption{MasterSet: node.Master}}
	for _, seed := range seeds {
		client.InitAddress = append(client.InitAddress, seed.Address())
	}
	return client
}

func connect(config *Config, nodes []Node) (Acquire, error) {
	option.ClientOption = clientOption(nodes[0])
	locker, err := rueidislock.NewLocker(option)
	if err != nil {
		return nil, err
	}

	return func(ctx context.Context, request Request) (*Lease, error) {
		// The context also covers the hold, so the wait ends by a timer and not by a deadline.
		ctx, giveUp := context.WithCancel(ctx)
		acquire := locker.TryWithContext
		if request.Wait > 0 {
			acquire = locker.WithContext
			defer time.AfterFunc(request.Wait, giveUp).Stop()
		}
		held, unlock, err := acquire(ctx, request.Key)
		if errors.Is(err, rueidislock.ErrNotLocked) || errors.Is(err, context.Canceled) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}

		stopReporting := context.AfterFunc(held, request.OnLost)
		return &Lease{
			Release: func() (bool, error) {
				wasHeld := stopReporting()
				unlock()
				return wasHeld, nil
			},
			Held: func() (bool, error) { return held.Err() == nil, nil },
		}, nil
	}, nil
}
