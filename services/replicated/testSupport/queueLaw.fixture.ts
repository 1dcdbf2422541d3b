/** The invariant of the queue recipe, checked over the applied events. */
import type { QueueContext, QueueEvent } from '../recipes/queue.js';
import { type EventCheck, type RecipeLaw, recipeLaw } from './recipeLaw.fixture.js';

/** Returns the invariant for the queue machine with this name. */
export function queueLaw(machine: string): RecipeLaw {
  return recipeLaw({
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
    check: (sometimes): EventCheck<QueueEvent, QueueContext> => {
      /** The acknowledged item numbers, by queue key. */
      const acknowledged = new Map<string, Set<number>>();
      return ({ key, event, logTimeMs, before = emptyQueue, after }) => {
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
          if (item === undefined || item.untilMs <= logTimeMs)
            return `token ${event.token} had expired`;
          if (done.has(item.number)) return `item ${item.number} was acknowledged twice`;
          done.add(item.number);
          sometimes['an item was acknowledged']++;
        }
        if (after.ready.some(({ attempts }) => attempts > 0)) {
          sometimes['an item was requeued']++;
        }
        return checkNoLoss(after, done) ?? checkDeliveries(before, after, logTimeMs);
      };
    },
  });
}

const emptyQueue: QueueContext = { lastNumber: 0, lastToken: 0, ready: [], taken: [] };

function checkNoLoss({ lastNumber, ready, taken }: QueueContext, done: ReadonlySet<number>) {
  const isInOrder = ready.every(({ number }, index) => number > (ready[index - 1]?.number ?? 0));
  if (!isInOrder) return 'the ready items are out of order';
  const numbers = [...ready, ...taken].map(({ number }) => number).concat([...done]);
  for (let number = 1; number <= lastNumber; number++) {
    const times = numbers.filter((item) => item === number).length;
    if (times !== 1) return `item ${number} is there ${times} times`;
  }
  return undefined;
}

function checkDeliveries(before: QueueContext, after: QueueContext, logTimeMs: number) {
  for (const { number, token, untilMs } of after.taken) {
    if (untilMs <= logTimeMs) return `item ${number} is held longer than its lease`;
    if (before.taken.some((item) => item.token === token)) continue;
    if (token <= before.lastToken) return `item ${number} has the old token ${token}`;
    const passed = after.ready.find((item) => item.number < number && item.attempts === 0);
    if (passed !== undefined) return `item ${passed.number} was passed over`;
  }
  const taken = before.taken.find(
    (item) =>
      item.untilMs > logTimeMs &&
      after.taken.some((current) => current.number === item.number && current.token !== item.token),
  );
  return taken === undefined ? undefined : `item ${taken.number} was taken from its consumer`;
}
