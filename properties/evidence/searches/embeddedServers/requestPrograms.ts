/** The commands, queries and watches of `serverSearch.ts`. Each checks its own outcome. */

import type { CallOptions, WatchOptions } from '../../../../actors/client/asyncClient.js';
import { type CommandClient, createClient } from '../../../../actors/client/createClient.js';
import { RaftError } from '../../../../actors/raftError.js';
import type { Dice } from '../../../../testSupport/runs/dice.js';
import type { EmbeddedCluster, LedgerServer } from './embeddedCluster.js';
import type { LedgerCommand } from './ledger.js';

type Caller = Omit<
  CommandClient<LedgerCommand, number, number, readonly number[]>,
  typeof Symbol.asyncDispose
>;
type Ids = readonly number[];
type DrawnOptions = CallOptions & WatchOptions;

const abortReason = new Error('aborted');

/** Draws the options of a call. A negative `abortAfterMs` aborts it before it is made. */
export function drawCall(dice: Dice): DrawnOptions & { readonly abortAfterMs?: number } {
  return {
    keepOpen: dice.oneIn(2),
    ...(dice.oneIn(8) && { timeoutMs: dice.between(1, 6) }),
    ...(dice.oneIn(4) && { abortAfterMs: dice.pick([-1, 0, 1, 3, 400]) }),
  };
}

export class Requests {
  readonly client: Caller;
  readonly #cluster: EmbeddedCluster;
  /** What the outcomes claim about the final ledger. */
  readonly #claims: ((ids: Ids) => void)[] = [];
  #lastId = 0;
  /** The length of the ledger that completed calls have proved. */
  #knownLength = 0;

  constructor(cluster: EmbeddedCluster) {
    this.#cluster = cluster;
    const { clock, codec, options } = cluster;
    const port = cluster.network.clientPort([...cluster.servers.keys()], () => cluster.leader);
    this.client = createClient({ port, clock, codec, commandBytesMax: options.commandBytesMax });
  }

  /** Makes a random request to a server, or through the client. */
  send(server: LedgerServer): Promise<void> {
    const { dice } = this.#cluster;
    const caller = dice.oneIn(4) ? this.client : server;
    const kind = dice.pick(['execute', 'execute', 'propose', 'query', 'watch']);
    if (kind === 'execute') return this.#execute(caller);
    if (kind === 'propose') return this.#propose(server);
    return kind === 'query' ? this.#query(caller) : this.#watch(caller);
  }

  /** Sends many queries at once. In a healthy cluster, none waits for a retry after a timeout. */
  async sendBurst(): Promise<void> {
    const cluster = this.#cluster;
    const startMs = cluster.clock.monotonicMs();
    await Promise.all(cluster.dice.list(8, 8, () => this.client.query(0)));
    const ms = cluster.clock.monotonicMs() - startMs;
    const { tcp, hasFaults } = cluster.options;
    const mayWait =
      hasFaults ||
      (tcp?.client.requestsMax ??
        tcp?.server.client.requestsMax ??
        tcp?.server.forward.requestsMax) !== undefined;
    cluster.check(mayWait || ms < 1_500, 'Delays Have Causes', `queries took ${ms} ms`);
  }

  checkAgainst(ids: Ids): void {
    this.#cluster.check(new Set(ids).size === ids.length, 'Exactly Once', 'the ledger is', ids);
    for (const claim of this.#claims) claim(ids);
  }

  #execute(caller: Caller): Promise<void> {
    const options = this.#drawCallOptions();
    const isExcused = (error: unknown) => this.#isExcused(error, caller, options);
    return this.#write((command) => caller.execute(command, options), isExcused);
  }

  #propose(server: LedgerServer): Promise<void> {
    const { role, transferTo } = server.status();
    const mayRefuse = role !== 'leader' || transferTo !== undefined;
    const call = async (command: LedgerCommand): Promise<number> => {
      const proposal = server.propose(command);
      if (!proposal.isLeader) throw new RaftError('RAFT_NOT_LEADER', 'notDone', 'it does not lead');
      const outcome = await proposal.outcome;
      if (outcome.type !== 'done') throw outcome.error;
      this.#cluster.check(outcome.index === proposal.index, 'Own Results', 'it got', outcome);
      return outcome.value;
    };
    return this.#write(call, (error) => mayRefuse || this.#isExcused(error, server));
  }

  async #write(
    call: (command: LedgerCommand) => Promise<number>,
    isExcused: (error: unknown) => boolean,
  ): Promise<void> {
    const cluster = this.#cluster;
    const { dice, codec, options } = cluster;
    const [id, throws, lengthBefore] = [++this.#lastId, dice.oneIn(6), this.#knownLength];
    const command = { id, throws, padding: 'x'.repeat(dice.between(0, 4)) };
    const isTooLarge = codec.encode(command).length > options.commandBytesMax;
    const claim = (outcome: unknown, holds: (position: number) => boolean) =>
      this.#claims.push((ids) =>
        cluster.check(holds(ids.indexOf(id)), 'Definite Outcomes', `${id} got`, outcome, ids),
      );
    try {
      const result = await call(command);
      this.#knownLength = Math.max(this.#knownLength, result + 1);
      claim(result, (at) => at === result && at >= lengthBefore && !throws && !isTooLarge);
    } catch (error) {
      const { code, message, outcome = 'notDone' } = error as Partial<RaftError>;
      if (outcome === 'done')
        return void claim(error, (at) => at >= 0 && message === `command ${id}`);
      if (outcome === 'notDone') claim(error, (at) => at < 0);
      this.#checkCause(code === 'RAFT_TOO_LARGE' ? isTooLarge : isExcused(error), error);
    }
  }

  #query(caller: Caller): Promise<void> {
    const [options, lengthBefore] = [this.#drawCallOptions(), this.#knownLength];
    return this.#read(caller, options, async (length) => {
      const ids = await caller.query(length, options);
      this.#cluster.check(ids.length >= lengthBefore, 'Fresh Reads', 'a query returned', ids);
      this.#knownLength = Math.max(this.#knownLength, ids.length);
      return ids;
    });
  }

  #watch(caller: Caller): Promise<void> {
    const cluster = this.#cluster;
    const options = this.#drawCallOptions();
    const timeoutAtMs = cluster.clock.monotonicMs() + cluster.options.watches.holdMs;
    return this.#read(caller, options, async (length) => {
      const ids = await caller.watch(length, options);
      const mayBeUnchanged = options.keepOpen || cluster.clock.monotonicMs() >= timeoutAtMs;
      cluster.check(ids.length > length || mayBeUnchanged, 'Watches Wait', 'a watch ended early');
      return ids;
    });
  }

  async #read(caller: Caller, options: DrawnOptions, call: (length: number) => Promise<Ids>) {
    const cluster = this.#cluster;
    const length = cluster.dice.oneIn(8) ? -1 : this.#knownLength;
    try {
      const seen = await call(length);
      this.#claims.push((ids) => {
        const isPrefix = length >= 0 && seen.every((id, n) => ids[n] === id);
        cluster.check(isPrefix, 'Linearizability', 'a read returned', seen, ids);
      });
    } catch (error) {
      const hasThrown = length < 0 && (error as Error).message === 'negative';
      this.#checkCause(hasThrown || this.#isExcused(error, caller, options), error);
    }
  }

  #drawCallOptions(): DrawnOptions {
    const { dice, clock } = this.#cluster;
    const { abortAfterMs, ...options } = drawCall(dice);
    if (abortAfterMs === undefined) return options;
    const controller = new AbortController();
    if (abortAfterMs < 0) controller.abort(abortReason);
    else clock.schedule(abortAfterMs, () => controller.abort(abortReason));
    return { ...options, signal: controller.signal };
  }

  #isExcused(error: unknown, caller: Caller, { signal, timeoutMs }: DrawnOptions = {}): boolean {
    const { code } = error as RaftError;
    if (error === abortReason || code === 'RAFT_ABORTED') return signal?.aborted === true;
    // A drawn timeout has a few ms, so the leader may also refuse the call as too late.
    if ((code === 'RAFT_TIMEOUT' || code === 'RAFT_OVERLOADED') && timeoutMs !== undefined)
      return true;
    const hasStopped = 'status' in caller && (caller as LedgerServer).status().role === 'stopped';
    if (code === 'RAFT_STOPPED') return hasStopped;
    return error instanceof RaftError && (hasStopped || this.#cluster.options.hasFaults);
  }

  #checkCause(hasCause: boolean, error: unknown): void {
    this.#cluster.check(hasCause, 'Failures Have Causes', 'a call failed:', error);
  }
}
