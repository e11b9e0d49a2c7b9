package sample

import "time"

type Sample struct {
	ID         uint      `json:"id"`
	Name       string    `json:"name" gorm:"size:100;uniqueIndex" binding:"required,max=100"`
	Quantity   int       `json:"quantity" binding:"min=0"`
	PriceCents int64     `json:"priceCents" binding:"min=0"`
	UpdatedAt  time.Time `json:"updatedAt"`
}

type Reservation struct {
	ID       uint `json:"id" binding:"required"`
	Quantity int  `json:"quantity" binding:"min=1"`
}
