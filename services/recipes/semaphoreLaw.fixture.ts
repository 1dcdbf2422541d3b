/** The invariant of the semaphore recipe, checked over the applied events. */
import type { Law } from '../../sim/law.js';
import { type Happening, lawOf } from './happenings.fixture.js';
import type { Holder, SemaphoreContext, SemaphoreEvent } from './semaphore.js';

type One = Happening<SemaphoreEvent, SemaphoreContext>;

const nothing: SemaphoreContext = { lastToken: 0, holders: [], waiters: [] };

/** Returns the invariant for the semaphore machine with this name and number of permits. */
export function semaphoreLaw(machine: string, permits: number): Law {
  return lawOf({
    machine,
    name: 'Fenced Grants',
    sentence:
      'Holders never outnumber the permits; a grant lasts until it is released or its ' +
      'lease expires; tokens increase with every grant; waiters are served in order.',
    sometimes: {
      'a grant was released': 0,
      'a lease expired': 0,
      'a lease was renewed': 0,
      'a waiter got a permit': 0,
      'an acquire got no permit': 0,
    },
    check: (sometimes) => (one: One) => {
      const { event, before = nothing, after } = one;
      if (after === undefined) return undefined;
      const gone = before.holders.filter((held) => !after.holders.some((now) => isSame(now, held)));
      if (gone.length > 0 && event.type === 'release') sometimes['a grant was released']++;
      if (gone.some(({ untilMs }) => untilMs <= one.at))
        sometimes['a lease expired']++;
      if (event.type === 'renew' && after.holders.some((now) => isLonger(before.holders, now))) {
        sometimes['a lease was renewed']++;
      }
      if (after.holders.some((now) => before.waiters.some(({ claim }) => claim === now.claim))) {
        sometimes['a waiter got a permit']++;
      }
      if (event.type === 'acquire' && !after.holders.some(({ claim }) => claim === event.claim)) {
        sometimes['an acquire got no permit']++;
      }
      return tooMany(after, permits) ?? early(gone, one) ?? tokens(before, after) ?? turns(one);
    },
  });
}

function isSame(one: Holder, other: Holder): boolean {
  return one.claim === other.claim && one.token === other.token;
}

function isLonger(before: readonly Holder[], now: Holder): boolean {
  return before.some((held) => isSame(held, now) && held.untilMs < now.untilMs);
}

function tooMany({ holders, waiters }: SemaphoreContext, permits: number) {
  if (holders.length > permits) return `${holders.length} holders for ${permits} permits`;
  if (waiters.length > 0 && holders.length < permits)
    return 'a client waits although a permit is free';
  return undefined;
}

function early(gone: readonly Holder[], { event, at, after }: One) {
  const overdue = after!.holders.find(({ untilMs }) => untilMs <= at);
  if (overdue !== undefined) return `token ${overdue.token} is held longer than its lease`;
  const taken = gone.find(({ claim, token, untilMs }) => {
    const isRelease = event.type === 'release' && event.claim === claim;
    const isGivenBack = isRelease && (event.token ?? token) === token;
    return untilMs > at && !isGivenBack;
  });
  return taken === undefined ? undefined : `token ${taken.token} was taken from its holder`;
}

function tokens(before: SemaphoreContext, after: SemaphoreContext) {
  const fresh = after.holders.filter((now) => !before.holders.some((held) => isSame(held, now)));
  const old = fresh.find(({ token }) => token <= before.lastToken || token > after.lastToken);
  if (old !== undefined) return `a grant after token ${before.lastToken} has token ${old.token}`;
  return after.lastToken < before.lastToken ? 'the last token decreased' : undefined;
}

/** Checks FIFO order: no waiter with a live lease was overtaken. */
function turns({ at, before = nothing, after }: One) {
  const waiting = before.waiters.filter(({ untilMs }) => untilMs > at);
  const granted = waiting.findLastIndex(({ claim }) =>
    after!.holders.some((one) => one.claim === claim),
  );
  const passed = waiting
    .slice(0, Math.max(0, granted))
    .find(({ claim }) => after!.waiters.some((one) => one.claim === claim));
  return passed === undefined ? undefined : `${passed.claim} was passed over`;
}
