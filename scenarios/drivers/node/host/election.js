// Presents a leader election as a lock. Each term of a candidate is one lock.
"use strict";

// A candidate does not report a failed attempt, so even a wait of 0 must leave time for one. The
// contract gives the only caller of a free lock this share of the TTL.
const SHORTEST_WAIT = 0.5;

/** Follows the reports of one campaign, which may repeat a report. */
class Candidate {
  stop;
  onLost; // Of the acquire that has returned the current term.
  #leads = false;
  #wake;

  onGain = () => {
    this.#leads = true;
    this.#wake?.();
  };

  onLoss = () => {
    this.#leads = false;
    this.onLost?.();
    this.onLost = undefined;
  };

  /** Returns whether it leads within `waitMs`. If so, the end of the term calls `onLost`. */
  async waitForTerm(waitMs, onLost) {
    let isOver = false;
    const timer = setTimeout(() => {
      isOver = true;
      this.#wake();
    }, waitMs);
    while (!this.#leads && !isOver) await new Promise((wake) => (this.#wake = wake));
    clearTimeout(timer);

    if (this.#leads) this.onLost = onLost;
    return this.#leads;
  }
}

/** Returns an acquire function. `campaign` starts a candidate, and returns its stop function. */
function acquireByElection(campaign) {
  const candidates = new Map(); // By key. A candidate keeps running after a loss.

  async function start(key) {
    const candidate = new Candidate();
    candidate.stop = await campaign({ key, onGain: candidate.onGain, onLoss: candidate.onLoss });
    candidates.set(key, candidate);
    return candidate;
  }

  // Ignores the result of stop(), which may be false for a candidate that does not lead.
  async function stop(key) {
    const candidate = candidates.get(key);
    candidates.delete(key);
    await candidate?.stop();
  }

  return async ({ key, ttlMs, waitMs, onLost }) => {
    const candidate = candidates.get(key) ?? (await start(key));
    if (await candidate.waitForTerm(Math.max(waitMs, SHORTEST_WAIT * ttlMs), onLost)) {
      return { release: () => stop(key), held: () => candidate.onLost === onLost };
    }
    await stop(key); // This also resigns a term that begins just now.
    return null;
  };
}

module.exports = { acquireByElection };
