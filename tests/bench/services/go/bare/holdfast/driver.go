// Calls the project's lock without the application.
package main

import (
	"context"
	"net"
	"os"
	"time"

	"example.com/shop/internal/locks"
)

var locker = locks.New(locks.Config{
	Address: net.JoinHostPort(os.Getenv("REDIS_HOST"), os.Getenv("REDIS_PORT")),
	TTL:     10 * time.Second,
	Wait:    10 * time.Second,
})

func hold(ctx context.Context, key string, job func(context.Context) error) error {
	return locker.WithLock(ctx, key, job)
}
