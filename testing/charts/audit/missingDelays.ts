/** Turns named delays without an implementation into timers. XState would skip them. */
import type { AnyStateMachine } from 'xstate';
import { implementationsOf } from '../../../machines/xstate/xstateInternals.js';
import { anyDelayMs } from './zones.js';

export type SupplyDelays = (machine: AnyStateMachine, onMissing: (name: string) => void) => void;

/** Calls `run`, which may supply the delays of any machine. The machines are restored after it. */
export function withMissingDelays<T>(run: (supply: SupplyDelays) => T): T {
  const originals = new Map<object, object>();
  try {
    return run((machine, onMissing) => {
      const implementations = implementationsOf(machine);
      const { delays } = implementations;
      if (originals.has(implementations)) return;
      const get = (_: object, name: string): unknown => {
        if (delays[name] === undefined) onMissing(name);
        return delays[name] ?? anyDelayMs;
      };
      originals.set(implementations, delays);
      Object.assign(implementations, { delays: new Proxy({ ...delays }, { get }) });
    });
  } finally {
    for (const [implementations, delays] of originals) Object.assign(implementations, { delays });
  }
}
