// Sends a report in each second. With the argument "broken", it unlocks as soon as that is done.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
)

func report(client *redis.Client, second int64) {
	key := fmt.Sprint("report:", second)
	if !client.SetNX(context.Background(), key, 1, 2*time.Second).Val() {
		return
	}
	fmt.Println("sending report", second)
	if os.Args[1] == "broken" {
		client.Del(context.Background(), key)
	}
}

func main() {
	client := redis.NewClient(&redis.Options{})
	for {
		next := time.Now().Truncate(time.Second).Add(time.Second)
		time.Sleep(time.Until(next))
		go report(client, next.Unix())
	}
}
