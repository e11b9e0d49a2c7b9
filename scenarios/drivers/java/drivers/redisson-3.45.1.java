// Runs redisson.java with Redisson 3.45.1,
// the last release in which a re-entry stops the next holder's renewal.
