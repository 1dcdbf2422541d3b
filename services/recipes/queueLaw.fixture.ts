/** The invariant of the queue recipe, checked over the applied events. */
import type { Law } from '../../sim/law.js';
import { type Check, lawOf } from './happenings.fixture.js';
import type { QueueContext, QueueEvent } from './queue.js';

/** Returns the invariant for the queue machine with this name. */
export function queueLaw(machine: string): Law {
  return lawOf({
    machine,
    name: 'Nothing Is Lost',
    sentence:
      'A pushed item stays until its consumer acknowledges it, once; an item has one ' +
      'consumer at a time, and is delivered in order under a higher token.',
    sometimes: {
      'an item was acknowledged': 0,
      'an item was requeued': 0,
      'a late acknowledgement was rejected': 0,
    },
    check: (sometimes): Check<QueueEvent, QueueContext> => {
      /** The acknowledged item numbers, by queue key. */
      const acknowledged = new Map<string, Set<number>>();
      return ({ key, event, at, before = nothing, after }) => {
        if (after === undefined) {
          if (event.type === 'acknowledge') {
            sometimes['a late acknowledgement was rejected']++;
          }
          return undefined;
        }
        const done = acknowledged.get(key) ?? new Set<number>();
        acknowledged.set(key, done);
        if (event.type === 'acknowledge') {
          const item = before.taken.find(({ token }) => token === event.token);
          if (item === undefined || item.untilMs <= at) return `token ${event.token} had expired`;
          if (done.has(item.number)) return `item ${item.number} was acknowledged twice`;
          done.add(item.number);
          sometimes['an item was acknowledged']++;
        }
        if (after.ready.some(({ attempts }) => attempts > 0)) {
          sometimes['an item was requeued']++;
        }
        return missing(after, done) ?? wrongTurn(before, after, at);
      };
    },
  });
}

const nothing: QueueContext = { lastNumber: 0, lastToken: 0, ready: [], taken: [] };

function missing({ lastNumber, ready, taken }: QueueContext, done: ReadonlySet<number>) {
  const isInOrder = ready.every(({ number }, place) => number > (ready[place - 1]?.number ?? 0));
  if (!isInOrder) return 'the ready items are out of order';
  const there = [...ready, ...taken].map(({ number }) => number).concat([...done]);
  for (let number = 1; number <= lastNumber; number++) {
    const times = there.filter((one) => one === number).length;
    if (times !== 1) return `item ${number} is there ${times} times`;
  }
  return undefined;
}

function wrongTurn(before: QueueContext, after: QueueContext, at: number) {
  for (const { number, token, untilMs } of after.taken) {
    if (untilMs <= at) return `item ${number} is held longer than its lease`;
    if (before.taken.some((one) => one.token === token)) continue;
    if (token <= before.lastToken) return `item ${number} has the old token ${token}`;
    const passed = after.ready.find((one) => one.number < number && one.attempts === 0);
    if (passed !== undefined) return `item ${passed.number} was passed over`;
  }
  const taken = before.taken.find(
    (one) =>
      one.untilMs > at &&
      after.taken.some((now) => now.number === one.number && now.token !== one.token),
  );
  return taken === undefined ? undefined : `item ${taken.number} was taken from its consumer`;
}
