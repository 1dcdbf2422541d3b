/**
 * Sends a request to the group that owns its slots, and retries after a redirect, which guarantees
 * that the request had no effect. It waits at most `timeoutMs` for slots that no group serves.
 *
 * A request for slots that have just started migrating goes to the destination group. It usually
 * lands after the entry that delivers the slots, so it need not wait for the source to finish the
 * move.
 */
import type { Clock } from '../../../actors/time/clock.js';
import type { ShardObjection } from '../../shards/shardable.js';
import type { CommandPort, PortOutcome } from '../redis/commandPort.js';
import { errorReply } from '../redis/reply.js';
import { onlyReads } from '../store/operations/runOperation.js';
import { decodeRedirect } from '../store/slots.js';
import type { GroupAccess } from './hostedGroup.js';
import { KeyReads } from './keyReads.js';
import { KeyTransactions } from './keyTransactions.js';
import type { SlotWhereabouts } from './routingTable.js';

/** Poll interval for requests that wait to be retried, in ms. */
const lookMs = 2;

/** Maximum backoff before a retry, in ms. */
const pauseMaxMs = 50;

/**
 * A request for a migrating slot is retried after this time even if the local status still shows
 * the migration, because the local server may lag behind its leader. In ms.
 */
const trustMs = 20;

/**
 * Requests go to the destination only this long after a move began, in ms. A slower move suggests
 * that the destination is down, and a command sent there would have an unknown outcome.
 */
const followMs = 100;

/** A request backs off after every this many redirects. */
const hopsMax = 4;

export interface GroupAskerOptions {
  readonly whereabouts: SlotWhereabouts;
  readonly access: (group: string) => GroupAccess;
  readonly clock: Clock;
  readonly timeoutMs: number;
}

/** A command or query with its slots, of which there is at least one. */
export interface SlotRequest {
  readonly kind: 'execute' | 'query';
  readonly bytes: Uint8Array;
  readonly slots: readonly number[];
  readonly done: (outcome: PortOutcome) => void;
  readonly whenRoom?: Parameters<CommandPort['query']>[2];
  /**
   * If set, it is called instead of retrying and instead of `done`, so the caller can split the
   * request.
   */
  readonly refused?: (() => void) | undefined;
}

interface Asked {
  readonly request: SlotRequest;
  /** Time of the first redirect, or of the first send to a migration's destination, if any. */
  sinceMs: number | undefined;
  /** Number of redirects to another group. */
  hops: number;
  /** Time of the latest rejection, and earliest time of the next retry. */
  refusedMs: number;
  againMs: number;
}

export class GroupAsker {
  readonly #options: GroupAskerOptions;
  readonly #transactions: KeyTransactions;
  readonly #reads: KeyReads;
  /** Were refused, and are to be tried again. */
  #waiting: Asked[] = [];

  constructor(options: GroupAskerOptions) {
    const { whereabouts } = options;
    this.#options = options;
    const ways = {
      ...options,
      groupOf: (slot: number) => whereabouts.groupOf(slot),
      moved: ({ shard, to }: ShardObjection) => {
        if (to !== '') whereabouts.learn(shard, to);
      },
    };
    const transactions = new KeyTransactions(ways);
    this.#transactions = transactions;
    this.#reads = new KeyReads({
      ...ways,
      transact: (command, done) => transactions.run(command, done),
    });
  }

  ask(request: SlotRequest): void {
    this.#attempt({ request, sinceMs: undefined, hops: 0, refusedMs: 0, againMs: 0 });
  }

  #attempt(asked: Asked): void {
    if (this.#follow(asked)) return;
    const { slots } = asked.request;
    const { whereabouts } = this.#options;
    const group = whereabouts.groupOf(slots[0]!);
    for (let at = 1; at < slots.length; at++) {
      if (whereabouts.groupOf(slots[at]!) !== group) return this.#inSeveralGroups(asked.request);
    }
    this.#send(asked.request, group, (outcome) => this.#answered(asked, group, outcome));
  }

  /**
   * Sends the request to the destination of a migration that just began. Returns whether it did.
   */
  #follow(asked: Asked): boolean {
    const taker = this.#takerOf(asked.request);
    if (taker === undefined) return false;
    asked.sinceMs ??= this.#options.clock.monotonicMs();
    this.#send(asked.request, taker, (outcome) => {
      const refusal = outcome.type === 'done' ? decodeRedirect(outcome.value) : undefined;
      if (refusal === undefined) this.#answered(asked, taker, outcome);
      else this.#wait(asked, onItsWay(refusal.shard));
    });
    return true;
  }

  #takerOf({ slots, refused }: SlotRequest): string | undefined {
    const { whereabouts, clock } = this.#options;
    const move = refused === undefined ? whereabouts.moveOf(slots[0]!) : undefined;
    // `move.at` comes from the leader's clock, which may be ahead.
    if (move === undefined || Math.abs(clock.wallMs() - move.at) >= followMs) return undefined;
    return slots.every((slot) => move.first <= slot && slot <= move.last) ? move.to : undefined;
  }

  #send({ kind, bytes, whenRoom }: SlotRequest, group: string, done: SlotRequest['done']): void {
    const { access } = this.#options;
    if (kind === 'execute') access(group).execute(bytes, done);
    else access(group).query(bytes, done, whenRoom);
  }

  /** Handles a request whose slots belong to several groups. */
  #inSeveralGroups({ bytes, done, refused, whenRoom = atOnce }: SlotRequest): void {
    if (refused !== undefined) refused();
    else if (onlyReads(bytes)) whenRoom(() => this.#reads.run(bytes, done));
    else whenRoom(() => this.#transactions.run(bytes, done));
  }

  #answered(asked: Asked, log: string, outcome: PortOutcome): void {
    if (outcome.type !== 'done') return asked.request.done(outcome);
    const refusal = decodeRedirect(outcome.value);
    if (refusal === undefined) {
      const { index, value } = outcome;
      const hasMoved = asked.sinceMs !== undefined;
      return asked.request.done({
        type: 'done',
        index,
        value,
        logName: log,
        wasRedirected: hasMoved,
      });
    }
    asked.sinceMs ??= this.#options.clock.monotonicMs();
    const { why, shard, to } = refusal;
    if (why === 'moved' && to !== '') this.#options.whereabouts.learn(shard, to);
    if (asked.request.refused !== undefined) return asked.request.refused();
    if (why === 'busy') {
      if (!this.#follow(asked)) this.#wait(asked, onItsWay(shard));
    } else if (to !== '' && ++asked.hops % hopsMax !== 0) this.#attempt(asked);
    else this.#wait(asked, `CLUSTERDOWN no group was found that has slot ${shard}`);
  }

  #wait(asked: Asked, why: string): void {
    const { clock, timeoutMs } = this.#options;
    const nowMs = clock.monotonicMs();
    const waitedMs = nowMs - asked.sinceMs!;
    if (waitedMs >= timeoutMs) {
      return asked.request.done(answered(errorReply(`${why}; nothing was done, try again`)));
    }
    asked.refusedMs = nowMs;
    asked.againMs = nowMs + Math.min(waitedMs / 4, pauseMaxMs);
    if (this.#waiting.push(asked) === 1) clock.schedule(lookMs, () => this.#look());
  }

  #look(): void {
    const { clock, whereabouts } = this.#options;
    const nowMs = clock.monotonicMs();
    const [due, early]: [Asked[], Asked[]] = [[], []];
    for (const asked of this.#waiting) {
      const isInVain =
        nowMs - asked.refusedMs < trustMs &&
        this.#takerOf(asked.request) === undefined &&
        asked.request.slots.some((s) => whereabouts.isMoving(s));
      (isInVain || nowMs < asked.againMs ? early : due).push(asked);
    }
    this.#waiting = early;
    if (early.length > 0) clock.schedule(lookMs, () => this.#look());
    for (const asked of due) this.#attempt(asked);
  }
}

const onItsWay = (slot: number) => `TRYAGAIN slot ${slot} is on its way`;
const answered = (value: Uint8Array): PortOutcome => ({ type: 'done', index: 0, value });
const atOnce = (run: () => void) => run();
