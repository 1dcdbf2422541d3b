/**
 * Runs a group's leader, with its real state machine and mover, as a pure function of its inputs.
 * The model checker can therefore reuse the result for all states with the same inputs.
 */

import type { LeaderContext } from '../../../actors/applying/leaderContext.js';
import type { StateMachine } from '../../../actors/applying/stateMachine.js';
import { SyncPromise } from '../../../sim/groups/syncPromise.js';
import { ValueInterner } from './valueInterner.fixture.js';

/** A leader's state, with one of the histories that lead to it. */
interface Leader {
  readonly group: string;
  readonly term: number;
  readonly history: LeaderHistory;
  /** The interned ids of all commands that it has sent, sorted. */
  readonly orders: readonly number[];
  /** Its pending requests: the index of each, and the id of its command. */
  readonly open: readonly { readonly ask: number; readonly order: number }[];
  readonly isResting: boolean;
  /** Whether it may lose another response. */
  readonly mayLose: boolean;
}

export class LeaderStates {
  readonly orders = new ValueInterner<LeaderRequest>();
  readonly #createMachine: MakeMachine;
  readonly #lossesMax: number;
  readonly #leaders = new ValueInterner<Leader>();
  readonly #transitions = new Map<string, number>();

  constructor(createMachine: MakeMachine, lossesMax: number) {
    this.#createMachine = createMachine;
    this.#lossesMax = lossesMax;
  }

  get(leaderId: number): Leader {
    return this.#leaders.get(leaderId);
  }

  /** Returns the leader's state after one more input. */
  afterInput(leaderId: number, input: LeaderInput): number {
    const key = `${leaderId} ${JSON.stringify(input)}`;
    let next = this.#transitions.get(key);
    if (next === undefined) {
      const { history } = this.get(leaderId);
      next = this.afterHistory({ ...history, news: [...history.news, input] });
      this.#transitions.set(key, next);
    }
    return next;
  }

  /**
   * Returns the leader state for a history. Two are equal if they have the same sent commands,
   * pending requests and snapshot, because a mover's last request reveals all its private state.
   */
  afterHistory(history: LeaderHistory): number {
    const { group, term, news } = history;
    const {
      asks: requests,
      open,
      isResting,
      snapshot,
    } = replayLeader(history, this.#createMachine);
    const commandIds = requests.map((request) => this.orders.intern(request));
    const sentCommandIds = [...new Set(commandIds)].sort((a, b) => a - b);
    const waiting = open.map((requestIndex) => ({
      ask: requestIndex,
      order: commandIds[requestIndex]!,
    }));
    const losses = news.filter(
      (input) => input.type === 'answered' && input.answer === undefined,
    ).length;
    const awaited = waiting.map(({ order }) => order);
    const identity = [
      group,
      term,
      snapshot,
      sentCommandIds,
      awaited,
      isResting,
      losses,
      commandIds.at(-1),
    ];
    const mayLose = losses < this.#lossesMax;
    return this.#leaders.intern(
      { group, term, history, orders: sentCommandIds, open: waiting, isResting, mayLose },
      JSON.stringify(identity),
    );
  }
}

export type Machine = StateMachine<unknown, unknown, unknown, unknown>;

/** Creates a group's state machine, which reaches other groups through `execute`. */
export type MakeMachine = (
  group: string,
  execute: (to: string, command: unknown) => SyncPromise<unknown>,
) => Machine;

/** A command that a leader has sent to another group, or proposed to its own. */
export interface LeaderRequest {
  readonly to: string;
  readonly command: unknown;
}

/** An input to a leader. */
export type LeaderInput =
  /** The leader's group has applied a command. */
  | { readonly type: 'applied'; readonly command: unknown; readonly index: number }
  /** The response to the leader's request with index `ask`. Without `answer`, it was lost. */
  | { readonly type: 'answered'; readonly ask: number; readonly answer?: unknown }
  | { readonly type: 'woken' };

/** A leader's initial snapshot, and all its inputs since its election. */
export interface LeaderHistory {
  readonly group: string;
  readonly term: number;
  /** The snapshot's bytes, one per character. */
  readonly snapshot: string;
  readonly news: readonly LeaderInput[];
}

/** A leader's state after its inputs. */
export interface LeaderState {
  /** All requests that it has sent, in order. */
  readonly asks: readonly LeaderRequest[];
  /** The indexes of the requests that await a response. */
  readonly open: readonly number[];
  readonly isResting: boolean;
  /** The current snapshot of its state machine. */
  readonly snapshot: string;
}

/** Replays a leader's history. */
export function replayLeader(history: LeaderHistory, createMachine: MakeMachine): LeaderState {
  const leader = new LeaderReplay(history, createMachine);
  for (const input of history.news) leader.deliver(input);
  return leader.state;
}

/** The constant time of the model, in ms. Moves do not depend on time. */
export const fixedTimeMs = 1;

class LeaderReplay {
  readonly #machine: Machine;
  readonly #group: string;
  readonly #requests: LeaderRequest[] = [];
  readonly #pending = new Map<number, (response: unknown) => void>();
  readonly #deferred: (() => void)[] = [];
  #timers: (() => void)[] = [];

  constructor({ group, term, snapshot }: LeaderHistory, createMachine: MakeMachine) {
    this.#group = group;
    this.#machine = createMachine(
      group,
      (to, command) =>
        new SyncPromise((resolve, reject) =>
          this.#send({ to, command }, (response) =>
            response === undefined ? reject(new Error('no answer')) : resolve(response),
          ),
        ),
    );
    restoreFrom(this.#machine, snapshot);
    this.#machine.lead!(this.#leaderContext(term));
    this.#runDeferred();
  }

  get state(): LeaderState {
    const [requests, open] = [this.#requests, [...this.#pending.keys()]];
    const snapshot = snapshotOf(this.#machine);
    return { asks: requests, open, isResting: this.#timers.length > 0, snapshot };
  }

  deliver(input: LeaderInput): void {
    if (input.type === 'applied') {
      this.#machine.apply(input.command, entryAt(input.index));
    } else if (input.type === 'answered') {
      const onResponse = this.#pending.get(input.ask)!;
      this.#pending.delete(input.ask);
      onResponse(input.answer);
    } else for (const run of this.#timers.splice(0)) run();
    this.#runDeferred();
  }

  #send(request: LeaderRequest, onResponse: (response: unknown) => void): void {
    this.#pending.set(this.#requests.length, onResponse);
    this.#requests.push(request);
  }

  #runDeferred(): void {
    for (let run = this.#deferred.shift(); run !== undefined; run = this.#deferred.shift()) run();
  }

  #leaderContext(term: number): LeaderContext<unknown> {
    return {
      term,
      clock: {
        monotonicMs: () => fixedTimeMs,
        wallMs: () => fixedTimeMs,
        defer: (run) => void this.#deferred.push(run),
        schedule: (_ms, run) => {
          this.#timers.push(run);
          return () => {
            this.#timers = this.#timers.filter((other) => other !== run);
          };
        },
      },
      propose: (command, ended = () => {}) =>
        this.#send({ to: this.#group, command }, (response) => ended(response !== undefined)),
    };
  }
}

export function entryAt(index: number) {
  return { index, term: 1, at: fixedTimeMs, random: () => 0 };
}

/** Returns a machine's snapshot as a string, one byte per character. */
export function snapshotOf(machine: Machine): string {
  return [...machine.snapshot()].map((chunk) => String.fromCharCode(...chunk)).join('');
}

/** Restores a machine from such a string. */
export function restoreFrom(machine: Machine, snapshot: string): Machine {
  machine.restore([Uint8Array.from(snapshot, (letter) => letter.charCodeAt(0))]);
  return machine;
}
