package main

import (
	"log"

	"example.com/shop/internal/app"
)

func main() {
	log.Fatal(app.MustNew(app.ConfigFromEnv()).Router.Run())
}
