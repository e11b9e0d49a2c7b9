"""The deterministic runtime. simulation.py assembles the other modules."""
