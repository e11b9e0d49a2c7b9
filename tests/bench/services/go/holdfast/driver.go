// Creates the whole application, without its HTTP server, and calls its lock.
package main

import (
	"context"

	"example.com/shop/internal/app"
)

var shop = app.MustNew(app.ConfigFromEnv())

func hold(ctx context.Context, key string, job func(context.Context) error) error {
	return shop.Locker.WithLock(ctx, key, job)
}
