"""The driver protocol, as far as it is common to both worlds, and the live host."""
