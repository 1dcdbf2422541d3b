/**
 * Adds the calls of an embedding program to schedules of one cluster. Requests and administration
 * come in bursts that fall into one event-loop tick, and many come from the server's own callbacks.
 */
import * as fc from 'fast-check';
import type { LoadItem, Schedule } from '../../../../sim/schedule.js';
import { Dice } from '../../../../testSupport/runs/dice.js';

const callbacks = ['read', 'outcome', 'apply', 'applied', 'step', 'rpc', 'event'] as const;
const administration = ['transfer', 'transfer', 'snapshot', 'flush', 'move', 'stop'] as const;

export type Callback = (typeof callbacks)[number];

/** A call to the server with the number `server`, or to the leader. `callbackCalls.ts` makes it. */
export interface CallItem extends LoadItem {
  readonly call: 'request' | (typeof administration)[number];
  /** The call waits for the server's next callback of this kind, and is made inside it. */
  readonly inside?: Callback;
  /** The number of the server that a transfer or a move names. */
  readonly peer?: number;
}

export function withCallbacks(schedules: fc.Arbitrary<Schedule>): fc.Arbitrary<Schedule> {
  return fc.tuple(schedules, fc.noBias(fc.nat())).map(([schedule, seed]) => {
    const dice = new Dice(seed);
    if (dice.oneIn(2)) return schedule;
    const bursts = dice.list(2, 8, () => burst(dice, schedule));
    return { ...schedule, load: [...schedule.load, ...bursts.flat()].sort((a, b) => a.at - b.at) };
  });
}

function burst(dice: Dice, { servers, forMs, windows }: Schedule): CallItem[] {
  const faultTimes = windows.map(({ at }) => at).filter((at) => at < forMs - 2);
  // The handshake with a joining server ends 2 ms after the change was requested.
  const at =
    faultTimes.length > 0 && dice.oneIn(2)
      ? dice.pick(faultTimes) + dice.between(0, 2)
      : dice.between(0, forMs);
  const target = { at, client: 4, ...(dice.oneIn(5) && { server: dice.between(0, servers - 1) }) };
  const sometimesInside = () => dice.oneIn(2) && { inside: dice.pick(callbacks) };
  const write = (): CallItem => ({ ...target, call: 'request', command: dice.between(1, 1_000) });
  const read: CallItem = { ...target, call: 'request' };
  const pipeline: CallItem[] = [read, { ...write(), inside: 'read' }];
  return [
    ...(dice.oneIn(2) ? pipeline : []),
    ...dice.list(1, 3, () => ({ ...(dice.oneIn(3) ? read : write()), ...sometimesInside() })),
    ...dice.list(0, 2, () => ({
      ...target,
      call: dice.pick(administration),
      ...(dice.oneIn(2) && { peer: dice.between(0, servers - 1) }),
      ...sometimesInside(),
    })),
  ];
}
