package app

import (
	"net"
	"os"
	"time"

	"example.com/shop/internal/locks"
)

type Config struct {
	DatabaseURL string
	Lock        locks.Config
}

func ConfigFromEnv() Config {
	return Config{
		DatabaseURL: os.Getenv("DATABASE_URL"),
		Lock: locks.Config{
			Address: net.JoinHostPort(os.Getenv("REDIS_HOST"), os.Getenv("REDIS_PORT")),
			TTL:     10 * time.Second,
			Wait:    10 * time.Second,
		},
	}
}
