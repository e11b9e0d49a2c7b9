<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="holdfast" tests="2" failures="1" errors="0" skipped="0" time="0.500">
  <testsuite name="holdfast.sim" tests="1" failures="0" errors="0" skipped="0" time="0.250">
    <testcase name="two-holders" classname="holdfast.sim" file="scenarios/catalogue/two-holders.json" time="0.250">
      <system-out>expected: mutual-exclusion, stale-write violated
verdict: violated in 1,000 of 1,000

sim, seed 7: At 1.000 s two clients held jobs/42: A (since 0.000 s) and B (since 1.000 s); overlap 1 s
also lease-exclusion: At 1.000 s two clients had a valid lease on jobs/42: A (since 0.000 s) and B (since 1.000 s); overlap 1 s
also key-lost: From 1.000 s until 2.000 s A believed that it held jobs/42, but n1, the current master, did not hold its key
also non-owner-write: At 1.000 s B overwrote the key jobs/42 on n1, owned by A since 0.000 s
  1. 0.000 s: A acquired jobs/42
  2. 1.000 s: B overwrote A&#39;s key on n1
  3. 1.000 s: B acquired jobs/42 while A was still in its critical section
  0.000 s  A: acquire jobs/42 -&gt; ok
  1.000 s  B: acquire jobs/42 -&gt; ok
replay: holdfast run scenarios/catalogue/two-holders.json --seed 7
</system-out>
    </testcase>
  </testsuite>
  <testsuite name="holdfast.live" tests="1" failures="1" errors="0" skipped="0" time="0.250">
    <testcase name="two-holders" classname="holdfast.live" file="scenarios/catalogue/two-holders.json" time="0.250">
      <failure message="held, expected violated" type="expectation">expected: mutual-exclusion, stale-write violated
verdict: violated in 1,000 of 1,000
</failure>
    </testcase>
  </testsuite>
</testsuites>
