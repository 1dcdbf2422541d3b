/**
 * Asks the group that has the slots of a command, and again where that group refuses: a refusal
 * says that nothing was done. Slots that are on their way are there within moments; those of a
 * group that is down are waited for no longer than `timeoutMs`.
 *
 * What is for slots that have just set out follows them to the taker. It mostly comes to stand
 * behind the entry that brings them, and so does not wait for the giver to end the move.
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

/** So often it looks whether what waits can be asked for again, ms. */
const lookMs = 2;

/** The longest pause before a request is tried again, ms. */
const pauseMaxMs = 50;

/**
 * A slot that is known to be on its way is asked for all the same after this time, ms: the server
 * here may be behind its leader.
 */
const trustMs = 20;

/**
 * For so long after a move has begun, requests follow it, ms. Later the taker may be down, and of a
 * command that it is sent nobody could say that nothing was done.
 */
const followMs = 100;

/** After so many groups have sent it to another, a request pauses before it goes on. */
const hopsMax = 4;

export interface GroupAskerOptions {
  readonly whereabouts: SlotWhereabouts;
  readonly access: (group: string) => GroupAccess;
  readonly clock: Clock;
  readonly timeoutMs: number;
}

/** A command or a query, with the slots that it is about: at least one. */
export interface SlotRequest {
  readonly kind: 'execute' | 'query';
  readonly bytes: Uint8Array;
  readonly slots: readonly number[];
  readonly done: (outcome: PortOutcome) => void;
  readonly whenRoom?: Parameters<CommandPort['query']>[2];
  /** Called instead of asking again, and then `done` is not: whoever asks asks for less. */
  readonly refused?: (() => void) | undefined;
}

interface Asked {
  readonly request: SlotRequest;
  /** When it was first refused, or sent after its slots; undefined: it never was. */
  sinceMs: number | undefined;
  /** How often it was sent to another group. */
  hops: number;
  /** When it was refused last, and when it can be tried again. */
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

  /** Asks the group to which the slots have just set out; answers whether there is one. */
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
    // The time of a move is by the clock of its leader, which may be ahead.
    if (move === undefined || Math.abs(clock.wallMs() - move.at) >= followMs) return undefined;
    return slots.every((slot) => move.first <= slot && slot <= move.last) ? move.to : undefined;
  }

  #send({ kind, bytes, whenRoom }: SlotRequest, group: string, done: SlotRequest['done']): void {
    const { access } = this.#options;
    if (kind === 'execute') access(group).execute(bytes, done);
    else access(group).query(bytes, done, whenRoom);
  }

  /** No group can do it alone. */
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
