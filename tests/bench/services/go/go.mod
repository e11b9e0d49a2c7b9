module example.com/shop

go 1.25.0

require (
	github.com/gin-gonic/gin v1.12.0
	github.com/redis/go-redis/v9 v9.21.0
	gorm.io/driver/postgres v1.6.3
	gorm.io/gorm v1.31.2
)
