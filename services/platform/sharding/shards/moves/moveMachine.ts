/**
 * The statechart of one shard move, run by the source group's leader. The authoritative state is in
 * the logs of both groups (`shardTable.ts`), not in this statechart. So a new leader can take over
 * at any point, and several leaders can run the same move at once.
 */
import { assign, setup } from 'xstate';
import type { ShardVerdict } from '../controlCommands.js';

export interface MoveContext {
  /** The number of chunks sent in this attempt. */
  readonly pieces: number;
  readonly isTaken: boolean;
}

export type MoveEvent =
  /** Only the last chunk remains. It is sent with the request to accept or reject the move. */
  | { readonly type: 'last' }
  | { readonly type: MoveResult }
  /** The response was lost or unintelligible. */
  | { readonly type: 'lost' }
  | { readonly type: 'wake' };

const moveResults = ['staged', 'taken', 'refused', 'incomplete', 'over', 'ended'] as const;

export type MoveResult = (typeof moveResults)[number];

export function isMoveResult(verdict: ShardVerdict['verdict'] | undefined): verdict is MoveResult {
  return moveResults.includes(verdict as MoveResult);
}

export const moveMachine = setup({
  types: { context: {} as MoveContext, events: {} as MoveEvent },
  actions: {
    beginAnew: assign({ pieces: 0 }),
    countPiece: assign({ pieces: ({ context }) => context.pieces + 1 }),
    noteVerdict: assign({ isTaken: ({ event }) => event.type === 'taken' }),
    /** Reads the next chunk and, unless it is the last one, stages it at the destination. */
    stage: () => {},
    /** Sends the last chunk, and asks the destination to accept or reject the move. */
    askToDecide: () => {},
    /** Records in the source group's log whether the destination accepted the move. */
    end: () => {},
    rest: () => {},
  },
}).createMachine({
  id: 'move',
  context: { pieces: 0, isTaken: false },
  initial: 'staging',
  on: { over: '.ended', lost: '.resting' },
  states: {
    staging: {
      entry: ['beginAnew', 'stage'],
      on: {
        staged: { actions: ['countPiece', 'stage'] },
        last: { target: 'deciding', actions: 'countPiece' },
        // The destination already accepted or rejected the move during an earlier attempt.
        taken: { target: 'ending', actions: 'noteVerdict' },
        refused: { target: 'ending', actions: 'noteVerdict' },
      },
    },
    deciding: {
      entry: 'askToDecide',
      on: {
        taken: { target: 'ending', actions: 'noteVerdict' },
        refused: { target: 'ending', actions: 'noteVerdict' },
        incomplete: 'staging',
      },
    },
    ending: { entry: 'end', on: { ended: 'ended' } },
    resting: { entry: 'rest', on: { wake: 'staging' } },
    ended: { type: 'final' },
  },
});
