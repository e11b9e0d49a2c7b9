// Package app connects the parts of the shop.
package app

import (
	"github.com/gin-gonic/gin"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"example.com/shop/internal/locks"
	"example.com/shop/internal/sample"
)

type App struct {
	Router *gin.Engine
	Locker *locks.Locker
}

// MustNew creates the application, or panics. The database is connected by its first query.
func MustNew(config Config) *App {
	db, err := gorm.Open(postgres.Open(config.DatabaseURL), &gorm.Config{DisableAutomaticPing: true})
	if err != nil {
		panic(err)
	}

	gin.SetMode(gin.ReleaseMode)
	app := &App{Router: gin.Default(), Locker: locks.New(config.Lock)}
	sample.Register(app.Router.Group("/api/sample"), sample.NewService(db, app.Locker))
	return app
}
