//go:build ignore

// A lock with a watchdog that reports each renewal and a loss. With "crash", its release panics.
package main

import (
	"context"
	"crypto/rand"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

const ifOwner = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('PEXPIRE', KEYS[1], ARGV[2]) or 0"

var crash bool

func describe(config *Config) Description {
	crash = Option(config, "crash", false)
	return Description{Claim: "deadline", Wait: "once", Watchdog: true}
}

func connect(config *Config, nodes []Node) (Acquire, error) {
	client := redis.NewClient(&redis.Options{Addr: nodes[0].Address()})

	return func(ctx context.Context, request Request) (*Lease, error) {
		token, start := rand.Text(), time.Now()
		if ok, err := client.SetNX(ctx, request.Key, token, request.TTL).Result(); !ok {
			return nil, err
		}
		expire := func(ttl time.Duration) (bool, error) {
			return client.Eval(ctx, ifOwner, []string{request.Key}, token, ttl.Milliseconds()).Bool()
		}

		var renewedAfter atomic.Int64
		ticker := time.NewTicker(request.TTL / 3)
		go func() {
			for tick := range ticker.C {
				if ok, _ := expire(request.TTL); !ok {
					request.OnLost()
					return
				}
				renewedAfter.Store(int64(tick.Sub(start)))
				request.OnRenewed()
			}
		}()

		return &Lease{
			ExpiresAt: func() time.Time { return start.Add(time.Duration(renewedAfter.Load()) + request.TTL*9/10) },
			Release: func() (bool, error) {
				if crash {
					panic("broken")
				}
				ticker.Stop()
				return expire(0)
			},
		}, nil
	}, nil
}
