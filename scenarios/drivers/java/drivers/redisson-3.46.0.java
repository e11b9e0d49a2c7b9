// Runs redisson.java with Redisson 3.46.0,
// the first release in which a re-entry does not affect the next holder.
