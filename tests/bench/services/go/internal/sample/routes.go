package sample

import (
	"net/http"

	"github.com/gin-gonic/gin"
)

func Register(routes *gin.RouterGroup, service *Service) {
	routes.POST("", func(c *gin.Context) {
		var record Sample
		if c.BindJSON(&record) == nil {
			respond(c, &record, service.Create(c.Request.Context(), &record))
		}
	})
	routes.POST("/reserve", func(c *gin.Context) {
		var reservation Reservation
		if c.BindJSON(&reservation) == nil {
			respond(c, reservation, service.Reserve(c.Request.Context(), reservation))
		}
	})
}

func respond(c *gin.Context, body any, err error) {
	if err != nil {
		c.JSON(http.StatusConflict, gin.H{"error": err.Error()})
		return
	}
	c.JSON(http.StatusOK, body)
}
