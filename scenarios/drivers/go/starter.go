//go:build ignore

// A Holdfast driver. Replace MyLock with your own lock, or import it.
// If that renews itself, set "watchdog": true in the lock file.
// scenarios/drivers/go/README.md describes this file.
package main

import (
	"context"
	"crypto/rand"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

type MyLock struct {
	client     *redis.Client
	key, token string
}

func (lock *MyLock) TryLock(ctx context.Context, ttl time.Duration) (bool, error) {
	lock.token = rand.Text()
	return lock.client.SetNX(ctx, lock.key, lock.token, ttl).Result()
}

// This has a bug for `holdfast test` to find: the key can change owners between GET and DEL.
func (lock *MyLock) Unlock(ctx context.Context) (bool, error) {
	if owner, err := lock.client.Get(ctx, lock.key).Result(); owner != lock.token {
		return false, err
	}
	return true, lock.client.Del(ctx, lock.key).Err()
}

// Called once for each process. Returns its acquire function.
func connect(config *Config, nodes []Node) (Acquire, error) {
	client := redis.NewClient(&redis.Options{Addr: nodes[0].Address()})
	var locks sync.Map // One for each caller and key, so that state between acquires is tested.

	// For a lock that is used as `WithLock(ctx, key, func(ctx) error { ... })`, the whole body is:
	//   return request.Hold(func(body func(context.Context) error) error { return WithLock(ctx, request.Key, body) })
	return func(ctx context.Context, request Request) (*Lease, error) {
		kept, _ := locks.LoadOrStore([2]any{request.Caller, request.Key}, &MyLock{client: client, key: request.Key})
		lock := kept.(*MyLock)
		for deadline := time.Now().Add(request.Wait); ; time.Sleep(config.Retry) {
			if locked, err := lock.TryLock(ctx, request.TTL); locked {
				// The release must also work after the caller was cancelled.
				return &Lease{Release: func() (bool, error) { return lock.Unlock(context.WithoutCancel(ctx)) }}, nil
			} else if err != nil || time.Now().After(deadline) {
				return nil, err
			}
		}
	}, nil
}

// "limited" means that acquire retries until its wait has passed. Write "once" if it makes a
// fixed number of attempts, or "unlimited" if it blocks until it has the lock.
func describe(*Config) Description {
	return Description{Wait: "limited"}
}
