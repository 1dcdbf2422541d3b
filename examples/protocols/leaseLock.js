/**
 * A lock that a server grants as a lease. A client counts its lease from the moment of its request,
 * and the server waits half as long again, which covers the drift of both clocks.
 *
 * The bug: a client counts from the moment when the grant arrives, which may be arbitrarily late.
 */
import { assign, createMachine, emit } from 'xstate';

const leaseMs = 100;

const server = createMachine({
  context: ({ input }) => ({ wasLeased: input.saved === 'leased' }),
  initial: 'starting',
  states: {
    // A restarted server does not know how much of a lease is left, so it waits for a whole one.
    starting: {
      always: [{ guard: ({ context }) => context.wasLeased, target: 'leased' }, { target: 'free' }],
    },
    free: {
      on: {
        acquire: {
          target: 'leased',
          actions: emit(({ event: { from, attempt } }) => ({
            type: 'send',
            to: from,
            message: { type: 'grant', attempt },
          })),
        },
      },
    },
    leased: { after: { [1.5 * leaseMs]: 'free' } },
  },
});

const onGrant = (target) => ({
  grant: { guard: ({ context, event }) => event.attempt === context.attempt, target },
});

const clientMachine = (hasBug) =>
  createMachine({
    context: ({ input }) => ({ attempt: input.saved ?? 0 }),
    initial: 'trying',
    on: hasBug ? onGrant('.holding') : {},
    states: {
      trying: {
        entry: [
          assign({ attempt: ({ context }) => context.attempt + 1 }),
          emit(({ context: { attempt } }) => ({
            type: 'send',
            to: 'server',
            message: { type: 'acquire', attempt },
          })),
        ],
        after: { [leaseMs]: 'resting' },
        initial: 'waiting',
        states: {
          waiting: { on: hasBug ? {} : onGrant('holding') },
          holding: { tags: 'holder' },
        },
      },
      ...(hasBug && { holding: { tags: 'holder', after: { [leaseMs]: 'resting' } } }),
      resting: { after: { 60: 'trying' } },
    },
  });

const holders = (nodes) => nodes.filter(({ isUp, snapshot }) => isUp && snapshot.hasTag('holder'));

export function leaseLock({ hasBug = false } = {}) {
  const client = { machine: clientMachine(hasBug), persist: ({ context }) => context.attempt };
  return {
    nodes: { server: { machine: server, persist: ({ value }) => value }, ann: client, bob: client },
    invariants: { 'Mutual Exclusion': (nodes) => holders(nodes).length <= 1 },
    eventually: { 'Lock Granted': (nodes) => holders(nodes).length > 0 },
    sometimes: {
      'ann holds the lock': (nodes) => holders(nodes)[0]?.id === 'ann',
      'bob holds the lock': (nodes) => holders(nodes)[0]?.id === 'bob',
    },
  };
}
