/**
 * Serves one long poll for any number of instances. The poll first reads the changes after each
 * cursor. If there are none, it watches all instances and responds when one of them changes.
 * Nothing is kept between polls, so the next one may go to any server.
 */
import type { EventObject } from 'xstate';
import type { Clock } from '../../../../actors/time/clock.js';
import type { WebRequest } from '../../../platform/operations/http/httpExchange.js';
import { storeMigration } from '../../client/storeMigration.js';
import { unpack } from '../../model/packing/pack.js';
import type { InstanceChange, InstanceChanges } from '../../model/state/instanceCommand.js';
import { RejectedRequest, toWireError } from '../clientError.js';
import type { Cursor, CursorResult, PollRequest, VisibleChange } from '../protocol.js';
import {
  type ActorService,
  type Caller,
  type InstanceHandle,
  readTimeoutMs,
} from './actorService.js';
import type { WatchOutcome } from './sharedWatches.js';

export interface PollOptions {
  readonly service: ActorService;
  readonly clock: Clock;
  readonly limits: { readonly actorsMax: number; readonly responseBytesMax: number };
  readonly onError: (error: unknown) => void;
  readonly request: WebRequest;
  /** Aborts when the client disconnects or the handler closes. */
  readonly signal: AbortSignal;
}

/** How many instances are read concurrently. This bounds the memory that one poll needs. */
const concurrentReadsMax = 32;
/** One successful read shows all idle polls for this many ms that the cluster is reachable. */
const probeIntervalMs = 1_000;

export class ChangePoll {
  readonly #options: PollOptions;
  readonly #cursors: Cursor[];
  readonly #waitMs: number;
  readonly #results: string[];
  #length = 0;
  /** Whether any instance has a change or an error to report. If so, the poll must not wait. */
  #hasResult = false;
  #hasOutage = false;

  constructor(options: PollOptions, { cursors, waitMs }: PollRequest) {
    this.#options = options;
    this.#cursors = [...cursors];
    this.#waitMs = waitMs;
    this.#results = cursors.map(() => 'null');
  }

  /** Resolves with the JSON of a `PollResponse`. */
  async run(caller: Caller): Promise<string> {
    const { actorsMax } = this.#options.limits;
    if (this.#cursors.length > actorsMax) {
      const message = `a client may follow ${actorsMax} instances (actorsMax)`;
      throw new RejectedRequest('RAFT_TOO_LARGE', message);
    }
    await this.#readAll(caller);
    if (!this.#hasResult && !this.#isFull && this.#waitMs > 0) await this.#wait();
    return `{"results":[${this.#results.join()}],"at":${this.#options.service.nowMs()}}`;
  }

  get #isFull(): boolean {
    return this.#hasResult && this.#length >= this.#options.limits.responseBytesMax;
  }

  async #readAll(caller: Caller): Promise<void> {
    const { watches, connection } = this.#options.service;
    const read = (index: number) =>
      this.#deliver(caller, index, async ({ access }) => {
        await access.assertAllowed({ action: 'read' });
        const { after, ...address } = this.#cursors[index]!;
        if (after !== undefined && this.#waitMs > 0 && watches.covers({ ...address, after }))
          return { version: after, changes: [] };
        // Read the initial state linearizably, so that a reloaded page never shows an older state.
        const changes = await this.#query(index, after === undefined);
        if (!changes.awaitsMigration) return changes;
        await storeMigration(connection, address, { timeoutMs: readTimeoutMs });
        return this.#query(index, true);
      });
    const indexes = [...this.#cursors.keys()];
    for (let from = 0; from < indexes.length; from += concurrentReadsMax) {
      await Promise.all(indexes.slice(from, from + concurrentReadsMax).map(read));
      if (this.#isFull || this.#hasOutage) return;
    }
  }

  async #wait(): Promise<void> {
    const { service, request, signal } = this.#options;
    const outcomes = await this.#watchAll();
    signal.throwIfAborted();
    // Sessions and permissions may have changed during the wait, so both are checked again.
    const caller = await service.identify(request);
    // A server that is cut off from its cluster sees no changes. A linearizable read fails there,
    // which sends the client to another server.
    if (outcomes.size === 0) return this.#deliver(caller, 0, () => this.#probe());
    for (const [index, outcome] of outcomes) {
      await this.#deliver(caller, index, async () => {
        if ('error' in outcome) throw outcome.error;
        return outcome.changes;
      });
    }
  }

  async #probe(): Promise<InstanceChanges> {
    const { service, clock } = this.#options;
    if (clock.monotonicMs() < service.lastProbeMs + probeIntervalMs)
      return { version: this.#cursors[0]!.after!, changes: [] };
    const changes = await this.#query(0, true);
    service.lastProbeMs = clock.monotonicMs();
    return changes;
  }

  /** Watches all instances. Resolves with the first results by cursor index, or none on timeout. */
  #watchAll(): Promise<ReadonlyMap<number, WatchOutcome>> {
    const { service, clock, signal } = this.#options;
    signal.throwIfAborted();
    return new Promise((resolve) => {
      const outcomes = new Map<number, WatchOutcome>();
      const finish = () => {
        cancelTimer();
        signal.removeEventListener('abort', finish);
        for (const cancel of cancelWatches) cancel();
        resolve(outcomes);
      };
      const cancelTimer = clock.schedule(this.#waitMs, finish);
      signal.addEventListener('abort', finish);
      const cancelWatches = this.#cursors.map((cursor, index) =>
        service.watches.wait({ ...cursor, after: cursor.after! }, (outcome) => {
          if (outcomes.set(index, outcome).size === 1) clock.defer(finish);
        }),
      );
    });
  }

  #query(index: number, isLinearizable: boolean): Promise<InstanceChanges> {
    const { service, signal } = this.#options;
    signal.throwIfAborted();
    return service.connection.query({ ...this.#cursors[index], watch: true } as never, {
      consistency: isLinearizable ? 'linearizable' : 'local',
      timeoutMs: readTimeoutMs,
    }) as Promise<unknown> as Promise<InstanceChanges>;
  }

  /** Records the result for one cursor. An error affects only that cursor. */
  async #deliver(
    caller: Caller,
    index: number,
    load: (instance: InstanceHandle) => Promise<InstanceChanges>,
  ): Promise<void> {
    const { service, signal, onError } = this.#options;
    const cursor = this.#cursors[index]!;
    try {
      const instance = service.open(caller, cursor);
      await this.#recordChanges(index, instance, await load(instance));
    } catch (thrown) {
      signal.throwIfAborted();
      this.#hasResult = true;
      this.#hasOutage ||= !(thrown instanceof RejectedRequest);
      this.#record(index, { error: toWireError(thrown, onError) });
    }
  }

  async #recordChanges(index: number, instance: InstanceHandle, response: InstanceChanges) {
    const { access } = instance;
    const after = response.version;
    const rawChanges: readonly InstanceChange[] =
      'compacted' in response ? [response] : response.changes;
    const snapshots = rawChanges.map(({ snapshot }) => instance.resolve(snapshot, response));
    if (!(await access.mayRead(snapshots))) throw access.refusal({ action: 'read' });
    if (this.#isFull) return;
    const changes = snapshots.map((snapshot, position): VisibleChange => {
      const { emitted = [] } = rawChanges[position]!;
      const events = emitted.map((event) => unpack(event, 'event') as EventObject);
      const state = snapshot && access.visibleState(snapshot);
      return { state, emitted: access.visibleEvents(events) };
    });
    this.#cursors[index] = { ...this.#cursors[index]!, after };
    this.#hasResult ||= changes.length > 0;
    this.#record(index, { after, changes, ...('compacted' in response && { compacted: true }) });
  }

  #record(index: number, result: CursorResult): void {
    const json = JSON.stringify(result);
    this.#results[index] = json;
    this.#length += json.length;
  }
}
