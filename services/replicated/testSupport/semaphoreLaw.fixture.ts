/** The invariant of the semaphore recipe, checked over the applied events. */
import type { Holder, SemaphoreContext, SemaphoreEvent } from '../recipes/semaphore.js';
import { type AppliedEvent, type RecipeLaw, recipeLaw } from './recipeLaw.fixture.js';

type SemaphoreStep = AppliedEvent<SemaphoreEvent, SemaphoreContext>;

const emptySemaphore: SemaphoreContext = { lastToken: 0, holders: [], waiters: [] };

/** Returns the invariant for the semaphore machine with this name and number of permits. */
export function semaphoreLaw(machine: string, permits: number): RecipeLaw {
  return recipeLaw({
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
    check: (sometimes) => (step: SemaphoreStep) => {
      const { event, before = emptySemaphore, after } = step;
      if (after === undefined) return undefined;
      const endedGrants = before.holders.filter(
        (held) => !after.holders.some((current) => isSame(current, held)),
      );
      if (endedGrants.length > 0 && event.type === 'release') sometimes['a grant was released']++;
      if (endedGrants.some(({ untilMs }) => untilMs <= step.logTimeMs))
        sometimes['a lease expired']++;
      if (
        event.type === 'renew' &&
        after.holders.some((current) => isExtended(before.holders, current))
      ) {
        sometimes['a lease was renewed']++;
      }
      if (
        after.holders.some((current) => before.waiters.some(({ claim }) => claim === current.claim))
      ) {
        sometimes['a waiter got a permit']++;
      }
      if (event.type === 'acquire' && !after.holders.some(({ claim }) => claim === event.claim)) {
        sometimes['an acquire got no permit']++;
      }
      return (
        checkPermits(after, permits) ??
        checkLeases(endedGrants, step) ??
        checkTokens(before, after) ??
        checkOrder(step)
      );
    },
  });
}

function isSame(a: Holder, b: Holder): boolean {
  return a.claim === b.claim && a.token === b.token;
}

function isExtended(before: readonly Holder[], current: Holder): boolean {
  return before.some((held) => isSame(held, current) && held.untilMs < current.untilMs);
}

function checkPermits({ holders, waiters }: SemaphoreContext, permits: number) {
  if (holders.length > permits) return `${holders.length} holders for ${permits} permits`;
  if (waiters.length > 0 && holders.length < permits)
    return 'a client waits although a permit is free';
  return undefined;
}

function checkLeases(endedGrants: readonly Holder[], { event, logTimeMs, after }: SemaphoreStep) {
  const overdue = after!.holders.find(({ untilMs }) => untilMs <= logTimeMs);
  if (overdue !== undefined) return `token ${overdue.token} is held longer than its lease`;
  const taken = endedGrants.find(({ claim, token, untilMs }) => {
    const isRelease = event.type === 'release' && event.claim === claim;
    const isGivenBack = isRelease && (event.token ?? token) === token;
    return untilMs > logTimeMs && !isGivenBack;
  });
  return taken === undefined ? undefined : `token ${taken.token} was taken from its holder`;
}

function checkTokens(before: SemaphoreContext, after: SemaphoreContext) {
  const fresh = after.holders.filter(
    (current) => !before.holders.some((held) => isSame(held, current)),
  );
  const old = fresh.find(({ token }) => token <= before.lastToken || token > after.lastToken);
  if (old !== undefined) return `a grant after token ${before.lastToken} has token ${old.token}`;
  return after.lastToken < before.lastToken ? 'the last token decreased' : undefined;
}

/** Checks FIFO order: no waiter with a live lease was overtaken. */
function checkOrder({ logTimeMs, before = emptySemaphore, after }: SemaphoreStep) {
  const waiting = before.waiters.filter(({ untilMs }) => untilMs > logTimeMs);
  const granted = waiting.findLastIndex(({ claim }) =>
    after!.holders.some((holder) => holder.claim === claim),
  );
  const passed = waiting
    .slice(0, Math.max(0, granted))
    .find(({ claim }) => after!.waiters.some((waiter) => waiter.claim === claim));
  return passed === undefined ? undefined : `${passed.claim} was passed over`;
}
