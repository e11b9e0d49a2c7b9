// Package locks has the locks that all instances of the shop share.
package locks

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"time"

	"github.com/redis/go-redis/v9"
)

const retryDelay = 200 * time.Millisecond

var ErrBusy = errors.New("the lock is taken")

var release = redis.NewScript(
	"if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0")

type Config struct {
	Address   string
	TTL, Wait time.Duration
}

type Locker struct {
	client *redis.Client
	config Config
}

func New(config Config) *Locker {
	return &Locker{redis.NewClient(&redis.Options{Addr: config.Address, ReadTimeout: 2 * time.Second}), config}
}

// WithLock runs the job under the lock. It returns ErrBusy if the lock stays taken.
func (l *Locker) WithLock(ctx context.Context, name string, job func(context.Context) error) error {
	key, token := "lock:"+name, rand.Text()
	if err := l.acquire(ctx, key, token); err != nil {
		return err
	}

	defer func() {
		if err := release.Run(context.WithoutCancel(ctx), l.client, []string{key}, token).Err(); err != nil {
			slog.Warn("could not release the lock", "name", name)
		}
	}()
	return job(ctx)
}

func (l *Locker) acquire(ctx context.Context, key, token string) error {
	for deadline := time.Now().Add(l.config.Wait); time.Now().Before(deadline); {
		if acquired, err := l.tryAcquire(ctx, key, token); acquired || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(retryDelay):
		}
	}
	return ErrBusy
}

func (l *Locker) tryAcquire(ctx context.Context, key, token string) (bool, error) {
	return l.client.SetNX(ctx, key, token, l.config.TTL).Result()
}
