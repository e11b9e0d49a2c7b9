// Runs redisson.java with Redisson 3.44.0,
// the first release whose watchdog continues after a failed renewal.
