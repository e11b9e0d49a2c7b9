"""Speaks the wire protocol of scenarios/drivers/README.md for a driver file."""
