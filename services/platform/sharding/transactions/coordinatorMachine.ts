/**
 * The statechart of a two-phase-commit coordinator: prepare (`holding`), decide (`deciding`),
 * commit or abort (`ending`, `closing`), and back off (`resting`).
 *
 * The chart holds no authoritative state: votes and the decision are in the participants' logs
 * (`participant.ts`). So a coordinator can take over at any point, and several can run at once.
 */
import { assign, setup } from 'xstate';

export interface CoordinatorContext {
  /** The middle participants (all but the first and last) still to prepare, in locking order. */
  readonly toPrepare: readonly string[];
  /** True once a participant has voted no, or the wait for a lock has timed out. */
  readonly mustAbort: boolean;
  /** The last participant's decision; undefined until it is known. */
  readonly isCommitted: boolean | undefined;
  /** The middle participants (all but the first and last) that have yet to commit or abort. */
  readonly toResolve: readonly string[];
}

export type CoordinatorEvent =
  | { readonly type: 'held' }
  | { readonly type: 'refused' }
  | { readonly type: 'decided'; readonly isDone: boolean }
  /** A participant other than the first and the last has committed or aborted. */
  | { readonly type: 'ended'; readonly group: string }
  /** The first participant has committed or aborted. */
  | { readonly type: 'closed' }
  /** A participant reports that the transaction has already finished (its id is stale). */
  | { readonly type: 'over' }
  /** The shards are locked by another transaction, or migrating. */
  | { readonly type: 'busy' }
  | { readonly type: 'lost' }
  | { readonly type: 'wake' }
  /** The wait for locks has timed out. */
  | { readonly type: 'late' };

export const coordinatorMachine = setup({
  types: {
    context: {} as CoordinatorContext,
    events: {} as CoordinatorEvent,
    input: {} as { readonly between: readonly string[] },
  },
  guards: {
    isDecided: ({ context }) => context.isCommitted !== undefined,
    /** Whether all participants but the last are prepared, or the transaction must abort. */
    isReady: ({ context }) => context.mustAbort || context.toPrepare.length === 0,
    isUndecided: ({ context }) => context.isCommitted === undefined,
    isEndedBetween: ({ context }) => context.toResolve.length === 0,
  },
  actions: {
    noteHeld: assign({ toPrepare: ({ context }) => context.toPrepare.slice(1) }),
    noteRefusal: assign({ mustAbort: true }),
    noteDecision: assign({ isCommitted: ({ event }) => event.type === 'decided' && event.isDone }),
    noteEnd: assign({
      toResolve: ({ context, event }) =>
        context.toResolve.filter((group) => event.type !== 'ended' || group !== event.group),
    }),
    /** Notes that another coordinator has finished. The first participant may know the outcome. */
    noteOver: assign({ toResolve: [], isCommitted: ({ context }) => context.isCommitted ?? false }),
    /** Asks the next participant between the first and the last to lock its shards and vote. */
    hold: () => {},
    /** Asks the last participant for the commit decision. */
    askToDecide: () => {},
    /** Sends the commit or abort to every participant except the first and the last. */
    end: () => {},
    /** Commits or aborts at the first participant, which deletes the transaction record. */
    close: () => {},
    rest: () => {},
  },
}).createMachine({
  id: 'transaction',
  context: ({ input }) => ({
    toPrepare: input.between,
    mustAbort: false,
    isCommitted: undefined,
    toResolve: input.between,
  }),
  initial: 'goingOn',
  on: {
    busy: '.resting',
    lost: '.resting',
    ended: { actions: 'noteEnd' },
    over: { target: '.closing', actions: 'noteOver' },
  },
  states: {
    goingOn: {
      always: [
        { guard: 'isDecided', target: 'ending' },
        { guard: 'isReady', target: 'deciding' },
        { target: 'holding' },
      ],
    },
    holding: {
      entry: 'hold',
      on: {
        held: { target: 'goingOn', actions: 'noteHeld' },
        refused: { target: 'goingOn', actions: 'noteRefusal' },
      },
    },
    deciding: {
      entry: 'askToDecide',
      on: { decided: { target: 'ending', actions: 'noteDecision' } },
    },
    ending: { entry: 'end', always: { guard: 'isEndedBetween', target: 'closing' } },
    closing: { entry: 'close', on: { closed: 'ended' } },
    resting: {
      entry: 'rest',
      on: {
        wake: 'goingOn',
        late: { guard: 'isUndecided', target: 'goingOn', actions: 'noteRefusal' },
      },
    },
    ended: { type: 'final' },
  },
});
