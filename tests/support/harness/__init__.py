"""The helpers of the Python tests. Start with program.py."""
