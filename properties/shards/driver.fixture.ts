/**
 * Runs a group's leader, with its real state machine and mover, as a pure function of its inputs.
 * The model checker can therefore reuse the result for all states with the same inputs.
 */
import type { Office } from '../../actors/applying/office.js';
import type { StateMachine } from '../../actors/applying/stateMachine.js';
import { PromptPromise } from '../../sim/groups/promptPromise.js';

export type Machine = StateMachine<unknown, unknown, unknown, unknown>;

/** Creates a group's state machine, which reaches other groups through `execute`. */
export type MakeMachine = (
  group: string,
  execute: (to: string, command: unknown) => PromptPromise<unknown>,
) => Machine;

/** A command that a leader has sent to another group, or proposed to its own. */
export interface Ask {
  readonly to: string;
  readonly command: unknown;
}

/** An input to a leader. */
export type News =
  /** The leader's group has applied a command. */
  | { readonly type: 'applied'; readonly command: unknown; readonly index: number }
  /** The response to the leader's request with index `ask`. Without `answer`, it was lost. */
  | { readonly type: 'answered'; readonly ask: number; readonly answer?: unknown }
  | { readonly type: 'woken' };

/** A leader's initial snapshot, and all its inputs since its election. */
export interface DriverHistory {
  readonly group: string;
  readonly term: number;
  /** The snapshot's bytes, one per character. */
  readonly snapshot: string;
  readonly news: readonly News[];
}

/** A leader's state after its inputs. */
export interface DriverState {
  /** All requests that it has sent, in order. */
  readonly asks: readonly Ask[];
  /** The indexes of the requests that await a response. */
  readonly open: readonly number[];
  readonly isResting: boolean;
  /** The current snapshot of its state machine. */
  readonly snapshot: string;
}

/** Replays a leader's history. */
export function driverAfter(history: DriverHistory, make: MakeMachine): DriverState {
  const life = new Life(history, make);
  for (const one of history.news) life.tell(one);
  return life.state;
}

/** The constant time of the model, in ms. Moves do not depend on time. */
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

/** Returns a machine's snapshot as a string, one byte per character. */
export function snapshotOf(machine: Machine): string {
  return [...machine.snapshot()].map((chunk) => String.fromCharCode(...chunk)).join('');
}

/** Restores a machine from such a string. */
export function openedAt(machine: Machine, snapshot: string): Machine {
  machine.restore([Uint8Array.from(snapshot, (letter) => letter.charCodeAt(0))]);
  return machine;
}
