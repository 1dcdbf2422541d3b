/** A replica of the group `b`, whose inner state machine records the calls that reach it. */

import { type LogAhead, type UpcomingCalls } from '../../../../actors/applying/logAhead.js';
import { type Slicing } from '../../../../actors/applying/slicing.js';
import { type IncrementalTake, type Shardable } from '../shardable/shardable.js';
import { type Shards } from '../shardable/shardRanges.js';
import { type ShardedStateMachine, sharded } from '../shards/sharded.js';
import { shardsIn } from './shardLists.fixture.js';

export const shardCount = 5;

export interface Request {
  readonly id: number;
  readonly shards: readonly number[] | 'all';
  /** A `costly` write uses up the budget of its entry, and an `unmet` one fails its condition. */
  readonly kind: 'write' | 'read' | 'throws' | 'costly' | 'unmet' | 'urgent';
}

export interface Traits {
  readonly isFirst: boolean;
  readonly ages: boolean;
  readonly encodesRedirects: boolean;
  readonly takesIncrementally: boolean;
}

/** The machine's own error, which must not pass for a redirect. */
export const errorText = 'MOVED 1 nowhere';

export class RecordingReplica {
  readonly group: ShardedStateMachine<any, any, any, any> & { slicing?: Slicing<unknown, unknown> };
  readonly applied: number[] = [];
  readonly taken: number[] = [];
  readonly dropped: number[] = [];
  /** What the latest entry was predicted to apply or take. */
  prepared: number[] = [];
  /** The callbacks that end each pending watch. */
  readonly watches = new Map<number, (fails: boolean) => void>();
  state: number[] = [];
  timeMs = 0;
  serves!: (shard: number) => boolean;
  servesAll!: () => boolean;
  age: ((shards: Shards) => void) | undefined;
  #isOverBudget = false;
  #log!: LogAhead<Request>;

  constructor(traits: Traits) {
    const neighbours = { execute: () => Promise.reject(new Error('no server leads')) };
    this.group = sharded(this.#machine(traits), {
      group: 'b',
      isFirst: traits.isFirst,
      neighbours,
    });
  }

  predict(command: unknown): UpcomingCalls<Request> {
    this.group.lookAhead!({ callsAt: () => ({ commands: [command] }) } as never);
    return this.#log.callsAt(0);
  }

  #machine(traits: Traits): Shardable<Request, unknown, Request, unknown> {
    const resultOf = ({ id, kind }: Request): number => {
      if (kind === 'throws') throw new Error(errorText);
      return id;
    };
    const prepare = (ids: number[]): never => {
      this.prepared = ids;
      return [].values() as never;
    };
    return {
      shardCount,
      shardsOf: ({ shards }) => shards,
      onlyReads: ({ kind }) => kind === 'read',
      isUrgent: ({ kind }) => kind === 'urgent',
      refuses: ({ id, kind }) => (kind === 'unmet' ? id : undefined),
      isOverBudget: () => this.#isOverBudget,
      tick: (at) => void ([this.timeMs, this.#isOverBudget] = [at, false]),
      apply: (request, { at }) => {
        this.applied.push(request.id);
        this.timeMs = at;
        this.#isOverBudget ||= request.kind === 'costly';
        return resultOf(request);
      },
      query: resultOf,
      watch: (request, answer, fail) => {
        const id = resultOf(request);
        this.watches.set(id, (fails) => (fails ? fail!(new Error(errorText)) : answer(id)));
        return () => void this.watches.delete(id);
      },
      give: () => ({ piece: Uint8Array.of() }),
      take: (chunk) => chunk.forEach((byte) => void this.taken.push(byte)),
      beginTake: () => (traits.takesIncrementally ? this.#beginTake() : undefined),
      drop: (shards) => shardsIn([shards]).forEach((shard) => void this.dropped.push(shard)),
      snapshot: () => [Uint8Array.from(this.state)],
      restore: (chunks) => {
        this.state = [...chunks].flatMap((chunk) => [...chunk]);
        for (const end of this.watches.values()) end(false);
      },
      lookAhead: (log) => {
        this.#log = log;
        return () => true;
      },
      whenServing: (serves, servesAll) =>
        void ([this.serves, this.servesAll] = [serves, servesAll!]),
      ...(traits.ages && { whenAged: (listener) => void (this.age = listener) }),
      ...(traits.encodesRedirects && { refusal: (redirect) => redirect }),
      shardSlicing: {
        isLarge: () => true,
        prepare: (requests) => prepare(requests.map(({ id }) => id)),
        prepareTake: (chunks) => prepare(chunks.flatMap((chunk) => [...chunk])),
        isLongRead: ({ kind }) => kind === 'read',
        read: () => prepare([]),
      },
    };
  }

  #beginTake(): IncrementalTake {
    const bytes: number[] = [];
    return {
      push(chunk) {
        if (chunk[0] === 0) throw new Error('this chunk cannot be read ahead');
        bytes.push(chunk[0]!);
        return Uint8Array.of();
      },
      finish: () => bytes.forEach((byte) => void this.taken.push(byte)),
    };
  }
}
