//go:build ignore

// A Holdfast driver. Replace tryLock and unlock with your own code, or import it.
// scenarios/drivers/go/README.md describes this file.
package main

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/redis/go-redis/v9"
)

func tryLock(ctx context.Context, client *redis.Client, key, token string, ttl time.Duration) (bool, error) {
	return client.SetNX(ctx, key, token, ttl).Result()
}

// This has a bug for `holdfast test` to find: the key can change owners between GET and DEL.
func unlock(ctx context.Context, client *redis.Client, key, token string) (bool, error) {
	if owner, err := client.Get(ctx, key).Result(); owner != token {
		return false, err
	}
	return true, client.Del(ctx, key).Err()
}

// "none" means that the lock does not report how long it is valid.
// "limited" means that it retries until request.Wait has passed.
func describe(config *Config) Description { return Description{Claim: "none", Wait: "limited"} }

// Called once for each client. Returns its acquire function.
func connect(config *Config, nodes []Node) (Acquire, error) {
	client := redis.NewClient(&redis.Options{Addr: nodes[0].Address()})

	return func(ctx context.Context, request Request) (*Lease, error) {
		token := rand.Text()
		for deadline := time.Now().Add(request.Wait); ; time.Sleep(config.Retry) {
			if locked, err := tryLock(ctx, client, request.Key, token, request.TTL); locked {
				return &Lease{Release: func() (bool, error) { return unlock(ctx, client, request.Key, token) }}, nil
			} else if err != nil || time.Now().After(deadline) {
				return nil, err
			}
		}
	}, nil
}
