/**
 * Serves the JSON requests that a backup (`services/platform/operations/backup/backupReader.ts`)
 * sends to a server.
 *
 * The leader serves requests of kind `pause`. Any server serves requests of kind `backup`, from a
 * point-in-time view of its own state. No request writes to the log. Pauses and views expire, so
 * the client may disappear at any moment.
 */

import type { LogBase } from '../../machines/state/log.js';
import { jsonCodec } from '../applying/stateMachine.js';
import { errorMessageOf } from '../raftError.js';
import type { ServerActor } from '../serverActor.js';
import type { Cancel, Clock } from '../time/clock.js';
import type { ForwardAnswer, ForwardRequest } from '../transport/transport.js';
import { type Respond, whenAppliedLocally } from './queryEvaluator.js';

/** One step of a backup. `id` is the backup's random name. */
export type BackupRequest = { readonly id: string } & BackupStep;

export type BackupStep =
  /** Pauses all other requests for up to `ms`. The response contains the last log index. */
  | { readonly type: 'pause'; readonly ms: number }
  /** Ends the pause, if any. The response contains an upper bound on the commit index. */
  | { readonly type: 'resume' }
  /**
   * Waits up to `ms` for `index` to be applied. `freeze` then also opens a point-in-time view of
   * the state, and returns a {@link FrozenView}.
   */
  | { readonly type: 'catchUp' | 'freeze'; readonly index: number; readonly ms: number }
  /** Reads the view from `offset`, where the last read ended. An empty result marks the end. */
  | { readonly type: 'read'; readonly offset: number; readonly bytesMax: number }
  | { readonly type: 'close' };

/** The response to `freeze`: the position of the last entry that the view includes. */
export interface FrozenView extends LogBase {
  /** The feature level that the view's data may need. Releases before 0.8.0 omit it. */
  readonly level?: number;
}

export function encodeBackupRequest(request: BackupRequest): ForwardRequest {
  const kind = request.type === 'pause' || request.type === 'resume' ? 'pause' : 'backup';
  const bytes = jsonCodec.encode(request);
  return { kind, sessionId: 0, sequence: 0, firstUnacknowledged: 0, bytes };
}

/** Idle timeout of a backup's view of the state, in ms. The view is then closed. */
export const viewIdleMs = 60_000;
const viewsMax = 8;
/** When `viewsMax` views are open, one that has been idle this long (ms) may be evicted. */
const evictableIdleMs = 5_000;
const readBytesMax = 1024 * 1024;
const applyWaitMsMax = 5_000;
/** How often a pause waits for the log to be applied. The log keeps growing if the pause ends. */
const decisionRoundsMax = 4;

interface View {
  readonly chunks: Iterator<Uint8Array>;
  /** The unread part of the latest chunk. */
  unreadBytes: Uint8Array;
  offset: number;
  lastReadMs: number;
  cancelExpiry: Cancel;
}

type RequestOf<T extends BackupRequest['type']> = BackupRequest & { readonly type: T };

const noBytes = new Uint8Array(0);

export class BackupRequests {
  readonly #actor: ServerActor;
  readonly #clock: Clock;
  readonly #views = new Map<string, View>();

  constructor(actor: ServerActor, clock: Clock) {
    this.#actor = actor;
    this.#clock = clock;
  }

  handle({ bytes }: ForwardRequest, respond: Respond): void {
    const request = decodeRequest(bytes);
    if (request === undefined) return respond({ type: 'threw', message: 'not a backup request' });
    // Serve the request in a later tick, so that it runs outside any step of the statechart.
    this.#clock.defer(() => this.#serve(request, respond));
  }

  stop(): void {
    for (const id of this.#views.keys()) this.#close(id);
  }

  #serve(request: BackupRequest, respond: Respond): void {
    if (this.#actor.isStopped) return respond({ type: 'notDone', reason: 'the server stopped' });
    switch (request.type) {
      case 'pause':
      case 'resume':
        return this.#pauseOrResume(request, respond);
      case 'catchUp':
      case 'freeze':
        return this.#whenApplied(request, respond);
      case 'read':
        return respond(this.#runGuarded(request.id, () => this.#read(request)));
      case 'close':
        this.#close(request.id);
        return respond({ type: 'done', index: 0, bytes: noBytes });
    }
  }

  #pauseOrResume(request: RequestOf<'pause' | 'resume'>, respond: Respond): void {
    const actor = this.#actor;
    if (!actor.isLeader)
      return respond({ type: 'notDone', reason: `server ${actor.id} does not lead` });
    if (request.type === 'pause') actor.pause.begin(request.id, request.ms);
    actor.flush();
    const response = { type: 'done', index: actor.lastIndex, bytes: noBytes } as const;
    if (request.type === 'pause') return this.#respondWhenDecided(respond, decisionRoundsMax);
    // A deposed leader may lack committed entries, so confirm leadership with a majority.
    actor.read((reason) => respond(reason === undefined ? response : { type: 'notDone', reason }));
    actor.pause.end(request.id);
  }

  /** Responds with the last index, once the leader has appended its decisions on the entries. */
  #respondWhenDecided(respond: Respond, roundsLeft: number): void {
    const actor = this.#actor;
    const { lastIndex: index, lastApplied, stateMachine } = actor;
    if (stateMachine.lookAhead === undefined || lastApplied >= index || roundsLeft === 0)
      return respond({ type: 'done', index, bytes: noBytes });
    actor.whenApplied(index, (reason) => {
      if (reason === undefined) this.#respondWhenDecided(respond, roundsLeft - 1);
      else respond({ type: 'notDone', reason });
    });
  }

  #whenApplied({ type, id, index, ms }: RequestOf<'catchUp' | 'freeze'>, respond: Respond): void {
    const [actor, clock] = [this.#actor, this.#clock];
    const deadlineMs = clock.monotonicMs() + Math.min(ms, applyWaitMsMax);
    whenAppliedLocally(index, { actor, clock, deadlineMs }, (reason) => {
      if (reason !== undefined) respond({ type: 'notDone', reason });
      else if (type === 'catchUp') respond({ type: 'done', index, bytes: noBytes });
      else respond(this.#runGuarded(id, () => this.#freeze(id)));
    });
  }

  #freeze(id: string): ForwardAnswer {
    this.#close(id);
    const nowMs = this.#clock.monotonicMs();
    for (const [viewId, { lastReadMs }] of this.#views)
      if (this.#views.size >= viewsMax && nowMs - lastReadMs >= evictableIdleMs)
        this.#close(viewId);
    if (this.#views.size >= viewsMax)
      return {
        type: 'threw',
        message: `server ${this.#actor.id} runs ${viewsMax} backups already`,
      };
    const { base, state } = this.#actor.freeze();
    const chunks = state[Symbol.iterator]();
    const view = { chunks, unreadBytes: noBytes, offset: 0, lastReadMs: 0, cancelExpiry: () => {} };
    this.#views.set(id, view);
    this.#keepAlive(id, view);
    const frozen: FrozenView = { ...base, level: this.#actor.featureLevels.announced };
    return { type: 'done', index: base.index, bytes: jsonCodec.encode(frozen) };
  }

  #read({ id, offset, bytesMax }: RequestOf<'read'>): ForwardAnswer {
    const view = this.#views.get(id);
    if (view?.offset !== offset) {
      const causes = `the connection has changed, or nothing was read for ${viewIdleMs / 1000} s`;
      return {
        type: 'unknown',
        reason: `server ${this.#actor.id} lacks the backup: ${causes}`,
      };
    }
    const bytes = new Uint8Array(Math.min(Math.max(1, bytesMax), readBytesMax));
    let length = 0;
    while (length < bytes.length) {
      if (view.unreadBytes.length === 0) {
        const next = view.chunks.next();
        if (next.done === true) break;
        view.unreadBytes = next.value;
      }
      const part = view.unreadBytes.subarray(0, bytes.length - length);
      bytes.set(part, length);
      length += part.length;
      view.unreadBytes = view.unreadBytes.subarray(part.length);
    }
    view.offset += length;
    if (length === 0) this.#close(id);
    else this.#keepAlive(id, view);
    return { type: 'done', index: 0, bytes: bytes.subarray(0, length) };
  }

  /** Calls `run`. If it throws, returns an error response, so that the server keeps running. */
  #runGuarded(id: string, run: () => ForwardAnswer): ForwardAnswer {
    try {
      return run();
    } catch (error) {
      this.#close(id);
      return { type: 'threw', message: `the snapshot failed: ${errorMessageOf(error)}` };
    }
  }

  #keepAlive(id: string, view: View): void {
    view.cancelExpiry();
    view.lastReadMs = this.#clock.monotonicMs();
    view.cancelExpiry = this.#clock.schedule(viewIdleMs, () => this.#close(id));
  }

  #close(id: string): void {
    const view = this.#views.get(id);
    this.#views.delete(id);
    view?.cancelExpiry();
    // Closing the iterator lets the state machine release the memory that the view retains.
    view?.chunks.return?.();
  }
}

const numericFieldsByType: Readonly<Record<BackupRequest['type'], readonly string[]>> = {
  pause: ['ms'],
  resume: [],
  catchUp: ['index', 'ms'],
  freeze: ['index', 'ms'],
  read: ['offset', 'bytesMax'],
  close: [],
};

function decodeRequest(bytes: Uint8Array): BackupRequest | undefined {
  try {
    const request = jsonCodec.decode(bytes) as BackupRequest & Record<string, number>;
    const isCount = (field: string) => Number.isSafeInteger(request[field]) && request[field]! >= 0;
    return typeof request.id === 'string' && numericFieldsByType[request.type].every(isCount)
      ? request
      : undefined;
  } catch {
    return undefined;
  }
}
