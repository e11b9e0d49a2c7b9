//go:build ignore

// go-zero's RedisLock. Acquire makes one attempt, so the driver retries. A holder renews by calling
// Acquire again.
package main

import (
	"context"
	"time"

	"github.com/zeromicro/go-zero/core/logx"
	"github.com/zeromicro/go-zero/core/stores/redis"
)

func describe(config *Config) Description {
	description := Description{
		Claim: "none", Wait: "limited", Key: "$key", Cluster: true, Extend: true,
		Modules: []string{"github.com/zeromicro/go-zero"},
	}
	if config.TTL%time.Second != 0 {
		description.Unsupported = `go-zero counts in seconds; set "ttl" to whole seconds`
	}
	return description
}

func connect(config *Config, nodes []Node) (Acquire, error) {
	logx.Disable()
	var options []redis.Option
	if config.Cluster {
		options = append(options, redis.Cluster())
	}
	store := redis.New(nodes[0].Address(), options...)

	return func(_ context.Context, request Request) (*Lease, error) {
		lock := redis.NewRedisLock(store, request.Key)
		lock.SetExpire(int(request.TTL / time.Second))

		for deadline := time.Now().Add(request.Wait); ; time.Sleep(config.Retry) {
			locked, err := lock.Acquire()
			if locked {
				return &Lease{Release: lock.Release, Extend: lock.Acquire}, nil
			}
			if err != nil || !time.Now().Before(deadline) {
				return nil, err
			}
		}
	}, nil
}
