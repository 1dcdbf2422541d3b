/**
 * The receiving side of InstallSnapshot (§7, Figure 13). Chunks are accepted strictly in order,
 * despite loss, duplication and reordering.
 *
 * One chunk is written at a time. During the write, other chunks of that snapshot are dropped.
 * Afterwards, a duplicate or out-of-order chunk gets a response with the expected offset. The first
 * chunk from a newer leader, or of a newer snapshot, restarts the installation.
 *
 * The server keeps an `Installation` as plain data in its context and updates it with the functions
 * below. `installationMachine` presents the same functions as a statechart.
 */
import { assign, setup } from 'xstate';
import type { ServerId } from './entry.js';
import type { LogBase } from './log.js';
import type { InstallSnapshotRequest } from './messages.js';

export interface Installation {
  /** The leader that sends the snapshot, and its term. */
  readonly leaderId: ServerId;
  readonly term: number;
  /** The last entry that the snapshot covers. */
  readonly base: LogBase;
  readonly state: /** The chunk that ends at `offset` is being written. */
    | 'storing'
    /** The chunk at `offset` is expected next. */
    | 'waiting'
    /** All chunks have arrived, and the snapshot is being finalized. */
    | 'completing';
  /** Number of bytes accepted so far. */
  readonly offset: number;
}

type Chunk = Pick<InstallSnapshotRequest, 'from' | 'term' | 'base' | 'offset' | 'bytes' | 'isLast'>;

/** Whether a chunk is the next expected one, or the first of a newer snapshot. */
export function isChunkWanted(installation: Installation | undefined, chunk: Chunk): boolean {
  if (installation === undefined || isNewerSnapshot(installation, chunk)) return chunk.offset === 0;
  if (!isSameSnapshot(installation, chunk)) return false;
  return installation.state === 'waiting' && chunk.offset === installation.offset;
}

/** Returns the next expected chunk offset: 0 for an unknown snapshot, undefined during a write. */
export function expectedOffset(
  installation: Installation | undefined,
  chunk: Chunk,
): number | undefined {
  if (installation === undefined || !isSameSnapshot(installation, chunk)) return 0;
  return installation.state === 'waiting' ? installation.offset : undefined;
}

export function afterChunkAccepted({
  from,
  term,
  base,
  offset,
  bytes,
  isLast,
}: Chunk): Installation {
  const state = isLast ? 'completing' : 'storing';
  return { leaderId: from, term, base, state, offset: offset + bytes.length };
}

export function isStoring(
  installation: Installation | undefined,
  base: LogBase,
  offset: number,
): installation is Installation {
  return (
    installation?.state === 'storing' &&
    installation.base.index === base.index &&
    installation.offset === offset
  );
}

/** Whether the snapshot at `base` is being written or finalized. */
export function isWritingSnapshot(
  installation: Installation | undefined,
  base: LogBase,
): installation is Installation {
  if (installation === undefined || installation.state === 'waiting') return false;
  return installation.base.index === base.index && installation.base.term === base.term;
}

export function afterChunkStored(installation: Installation): Installation {
  return { ...installation, state: 'waiting' };
}

function isNewerSnapshot(installation: Installation, { term, base }: Chunk): boolean {
  return (
    term > installation.term || (term === installation.term && base.index > installation.base.index)
  );
}

function isSameSnapshot(installation: Installation, { term, base }: Chunk): boolean {
  return term === installation.term && base.index === installation.base.index;
}

type InstallationEvent =
  | ({ readonly type: 'chunk' } & Chunk)
  | { readonly type: 'chunkStored'; readonly base: LogBase; readonly offset: number }
  | { readonly type: 'snapshotStored' }
  | { readonly type: 'snapshotFailed' };

export interface InstallationContext {
  readonly installation: Installation | undefined;
}

const installationSetup = setup({
  types: { context: {} as InstallationContext, events: {} as InstallationEvent },
  guards: {
    isWanted: ({ context, event }) =>
      event.type === 'chunk' && isChunkWanted(context.installation, event),
    isLastWanted: ({ context, event }) =>
      event.type === 'chunk' && event.isLast && isChunkWanted(context.installation, event),
    isStoring: ({ context, event }) =>
      event.type === 'chunkStored' && isStoring(context.installation, event.base, event.offset),
  },
  actions: {
    chunkTaken: assign(({ event }) =>
      event.type === 'chunk' ? { installation: afterChunkAccepted(event) } : {},
    ),
    chunkStored: assign(({ context }) => ({
      installation: afterChunkStored(context.installation!),
    })),
    forget: assign({ installation: undefined }),
  },
});

const chunkTransitions = [
  { guard: 'isLastWanted', target: 'completing', actions: 'chunkTaken' },
  { guard: 'isWanted', target: 'storing', actions: 'chunkTaken' },
] as const;

/** Snapshot installation as a statechart. It calls the functions in this file. */
export const installationMachine = installationSetup.createMachine({
  id: 'installation',
  initial: 'idle',
  context: { installation: undefined },
  states: {
    idle: { on: { chunk: chunkTransitions } },
    storing: {
      on: {
        chunk: chunkTransitions, // only from a newer leader or snapshot
        chunkStored: { guard: 'isStoring', target: 'waiting', actions: 'chunkStored' },
        snapshotFailed: { target: 'idle', actions: 'forget' },
      },
    },
    waiting: { on: { chunk: chunkTransitions } },
    completing: {
      on: {
        chunk: chunkTransitions, // only from a newer leader or snapshot
        snapshotStored: { target: 'idle', actions: 'forget' },
        snapshotFailed: { target: 'idle', actions: 'forget' },
      },
    },
  },
});
