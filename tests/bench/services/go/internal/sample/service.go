package sample

import (
	"context"
	"errors"
	"fmt"

	"gorm.io/gorm"

	"example.com/shop/internal/locks"
)

var ErrSoldOut = errors.New("not enough in stock")

type Service struct {
	db     *gorm.DB
	locker *locks.Locker
}

func NewService(db *gorm.DB, locker *locks.Locker) *Service {
	return &Service{db, locker}
}

func (s *Service) Create(ctx context.Context, record *Sample) error {
	return s.db.WithContext(ctx).Create(record).Error
}

func (s *Service) Reserve(ctx context.Context, reservation Reservation) error {
	return s.locker.WithLock(ctx, fmt.Sprint("sample:", reservation.ID), func(ctx context.Context) error {
		var record Sample
		if err := s.db.WithContext(ctx).First(&record, reservation.ID).Error; err != nil {
			return err
		}
		if record.Quantity < reservation.Quantity {
			return ErrSoldOut
		}
		record.Quantity -= reservation.Quantity
		return s.db.WithContext(ctx).Save(&record).Error
	})
}
