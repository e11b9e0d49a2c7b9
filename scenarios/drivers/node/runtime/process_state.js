// Undoes the changes that a run commonly makes outside its modules.
"use strict";

/** Returns a function that restores the environment and removes new globals and listeners. */
function saveProcessState() {
  const globals = new Set(Reflect.ownKeys(globalThis));
  const environment = { ...process.env };
  const listeners = new Set(process.eventNames().flatMap((event) => process.listeners(event)));

  return () => {
    for (const name of Reflect.ownKeys(globalThis)) {
      if (!globals.has(name)) Reflect.deleteProperty(globalThis, name);
    }
    process.env = { ...environment };
    for (const event of process.eventNames()) {
      for (const listener of process.listeners(event)) {
        if (!listeners.has(listener)) process.off(event, listener);
      }
    }
  };
}

module.exports = { saveProcessState };
