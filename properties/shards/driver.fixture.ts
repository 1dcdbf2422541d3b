/**
 * For tests: the leader of a group, with its state machine and the driver of its moves as they are.
 * What it does follows from what it was told, so that what was once seen of it is known for all the
 * worlds in which it is told the same.
 */
import type { Office } from '../../actors/applying/office.js';
import type { StateMachine } from '../../actors/applying/stateMachine.js';
import { PromptPromise } from '../../sim/groups/promptPromise.js';

export type Machine = StateMachine<unknown, unknown, unknown, unknown>;

/** The state machine of a group, which asks others by `execute`. */
export type MakeMachine = (
  group: string,
  execute: (to: string, command: unknown) => PromptPromise<unknown>,
) => Machine;

/** An order that a leader has given: to another group, or to its own. */
export interface Ask {
  readonly to: string;
  readonly command: unknown;
}

/** What a leader may be told. */
export type News =
  /** Its group has applied this. */
  | { readonly type: 'applied'; readonly command: unknown; readonly index: number }
  /** The answer to its so-manyth ask; without one it will never know. */
  | { readonly type: 'answered'; readonly ask: number; readonly answer?: unknown }
  | { readonly type: 'woken' };

/** A leader, elected when its group was as a snapshot says, and what it was told since. */
export interface DriverHistory {
  readonly group: string;
  readonly term: number;
  /** Its bytes as letters. */
  readonly snapshot: string;
  readonly news: readonly News[];
}

/** What it has come to. */
export interface DriverState {
  /** All that it ever asked, in order. */
  readonly asks: readonly Ask[];
  /** Those that wait for an answer, by their places. */
  readonly open: readonly number[];
  readonly isResting: boolean;
  /** What its state machine has become. */
  readonly snapshot: string;
}

/** Lets a leader live through its history. */
export function driverAfter(history: DriverHistory, make: MakeMachine): DriverState {
  const life = new Life(history, make);
  for (const one of history.news) life.tell(one);
  return life.state;
}

/** At what time all of it is done, ms: moves do not depend on time. */
export const at = 1;

class Life {
  readonly #machine: Machine;
  readonly #group: string;
  readonly #asks: Ask[] = [];
  readonly #open = new Map<number, (answer: unknown) => void>();
  readonly #deferred: (() => void)[] = [];
  #timers: (() => void)[] = [];

  constructor({ group, term, snapshot }: DriverHistory, make: MakeMachine) {
    this.#group = group;
    this.#machine = make(
      group,
      (to, command) =>
        new PromptPromise((resolve, reject) =>
          this.#ask({ to, command }, (answer) =>
            answer === undefined ? reject(new Error('no answer')) : resolve(answer),
          ),
        ),
    );
    openedAt(this.#machine, snapshot);
    this.#machine.lead!(this.#office(term));
    this.#settle();
  }

  get state(): DriverState {
    const [asks, open] = [this.#asks, [...this.#open.keys()]];
    const snapshot = snapshotOf(this.#machine);
    return { asks, open, isResting: this.#timers.length > 0, snapshot };
  }

  tell(news: News): void {
    if (news.type === 'applied') {
      this.#machine.apply(news.command, entryAt(news.index));
    } else if (news.type === 'answered') {
      const hear = this.#open.get(news.ask)!;
      this.#open.delete(news.ask);
      hear(news.answer);
    } else for (const run of this.#timers.splice(0)) run();
    this.#settle();
  }

  #ask(ask: Ask, hear: (answer: unknown) => void): void {
    this.#open.set(this.#asks.length, hear);
    this.#asks.push(ask);
  }

  #settle(): void {
    for (let run = this.#deferred.shift(); run !== undefined; run = this.#deferred.shift()) run();
  }

  #office(term: number): Office<unknown> {
    return {
      term,
      clock: {
        monotonicMs: () => at,
        wallMs: () => at,
        defer: (run) => void this.#deferred.push(run),
        schedule: (_ms, run) => {
          this.#timers.push(run);
          return () => {
            this.#timers = this.#timers.filter((other) => other !== run);
          };
        },
      },
      propose: (command, ended = () => {}) =>
        this.#ask({ to: this.#group, command }, (answer) => ended(answer !== undefined)),
    };
  }
}

export function entryAt(index: number) {
  return { index, term: 1, at, random: () => 0 };
}

/** A snapshot as text: its bytes as letters. */
export function snapshotOf(machine: Machine): string {
  return [...machine.snapshot()].map((chunk) => String.fromCharCode(...chunk)).join('');
}

/** The same state machine, as a snapshot has it. */
export function openedAt(machine: Machine, snapshot: string): Machine {
  machine.restore([Uint8Array.from(snapshot, (letter) => letter.charCodeAt(0))]);
  return machine;
}
