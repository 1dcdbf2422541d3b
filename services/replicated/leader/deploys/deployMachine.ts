/**
 * The statechart of one server's part in deploys. `deployment.ts` sends its events and performs its
 * actions. A server whose machines are the active ones sends it no event for a log entry.
 *
 * A leader whose machines differ from the charts in the log holds the entries that need steps, asks
 * the members for their code, and takes the first case that applies:
 *
 * 1. A majority has its code, and the instances fit: it activates its own charts.
 * 2. A member has the active code: it hands its leadership over.
 * 3. The instances have fitted on some member, and the switch is reversible or has a majority: it
 *    activates its own charts. An instance that has stopped fitting fails.
 * 4. Otherwise it refuses the steps, which have no effect, until one of these cases applies.
 */
import { and, not, or, setup } from 'xstate';

/** What a leader that lacks the active code knows when it decides. */
export interface DeployFacts {
  /** A poll of the members has ended in this term. */
  readonly hasPolled: boolean;
  /** A majority has responded to that poll. */
  readonly isInformed: boolean;
  /** A majority has this server's code. */
  readonly hasMajority: boolean;
  /** A member has the active code. */
  readonly hasSuccessor: boolean;
  /** The time for which a leader may hold entries for other members has not ended. */
  readonly mayHold: boolean;
  /** This server can check the instances; its version is not outdated. */
  readonly canCheck: boolean;
  /** A pass of that check has ended. */
  readonly hasResult: boolean;
  /** The latest pass has found no obstacle. */
  readonly fits: boolean;
  /** No instance has changed since that pass. */
  readonly isCurrent: boolean;
  /** The instances have fitted this code at some time, on this server or on another member. */
  readonly hasFitted: boolean;
  /** The migration needs more memory than the reserve has. */
  readonly lacksRoom: boolean;
  /** The switch keeps the version, so another deploy can undo it. */
  readonly isReversible: boolean;
}

export type DeployEvent =
  | { readonly type: 'elected'; readonly hasBefore: boolean }
  | { readonly type: 'deposed' }
  /** This server cannot take over the instances. */
  | { readonly type: 'blocked' }
  /** The charts of this server have become active. */
  | { readonly type: 'activated' }
  /** A deploy has replaced the charts of this server while it ran. */
  | { readonly type: 'replaced' }
  | { readonly type: 'decide'; readonly facts: DeployFacts };

const fact =
  (name: keyof DeployFacts) =>
  ({ event }: { readonly event: DeployEvent }): boolean =>
    event.type === 'decide' && event.facts[name];

export const deployMachine = setup({
  types: { events: {} as DeployEvent },
  guards: {
    hasBefore: ({ event }) => event.type === 'elected' && event.hasBefore,
    hasPolled: fact('hasPolled'),
    isInformed: fact('isInformed'),
    hasMajority: fact('hasMajority'),
    hasSuccessor: fact('hasSuccessor'),
    mayHold: fact('mayHold'),
    canCheck: fact('canCheck'),
    hasResult: fact('hasResult'),
    fits: fact('fits'),
    isCurrent: fact('isCurrent'),
    hasFitted: fact('hasFitted'),
    lacksRoom: fact('lacksRoom'),
    isReversible: fact('isReversible'),
  },
  actions: {
    /** Logs why this server cannot take over. */
    warn: () => {},
    /** Offers the leadership to the next member that has the active code, if there is one. */
    handOver: () => {},
  },
}).createMachine({
  id: 'deploy',
  type: 'parallel',
  states: {
    role: {
      initial: 'following',
      states: {
        following: {
          on: { elected: [{ guard: 'hasBefore', target: 'staging' }, { target: 'leading' }] },
        },
        leading: { on: { deposed: 'following' } },
        // With `before`, a leader polls the members even while it has the active code.
        staging: { on: { deposed: 'following' } },
      },
    },
    standing: {
      initial: 'quiet',
      states: {
        quiet: { on: { blocked: 'warned', replaced: 'superseded' } },
        warned: { entry: 'warn', on: { activated: 'quiet', replaced: 'superseded' } },
        // The server stays ready until the rolling restart reaches it.
        superseded: {},
      },
    },
    decision: {
      initial: 'polling',
      on: {
        decide: [
          { guard: not('hasPolled'), target: '.polling' },
          { guard: and(['hasMajority', 'fits', 'isCurrent']), target: '.activating' },
          { guard: and(['hasMajority', 'fits']), target: '.checking' },
          { target: '.weighing', actions: 'handOver' },
        ],
      },
      states: {
        weighing: {
          always: [
            { guard: and(['mayHold', 'hasSuccessor']), target: 'handingOver' },
            { guard: and(['mayHold', not('isInformed')]), target: 'polling' },
            { guard: or([not('canCheck'), not('isInformed')]), target: 'refusing' },
            { guard: not('hasResult'), target: 'checking' },
            { guard: 'lacksRoom', target: 'refusing' },
            { guard: and(['fits', not('hasFitted')]), target: 'checking' },
            { guard: not('hasFitted'), target: 'refusing' },
            { guard: and([not('fits'), 'hasSuccessor']), target: 'refusing' },
            { guard: or(['hasMajority', 'isReversible']), target: 'activating' },
            { target: 'refusing' },
          ],
        },
        // These three states hold the entries.
        polling: {},
        checking: {},
        handingOver: {},
        activating: {},
        refusing: {},
      },
    },
  },
});
