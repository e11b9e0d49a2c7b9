// Runs redisson.java with Redisson 3.43.0,
// the last release whose watchdog stops after one failed renewal.
