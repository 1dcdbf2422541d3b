/** Interns and memoizes the states of leaders for the model checker of shard moves. */
import {
  type LeaderHistory,
  type LeaderInput,
  type LeaderRequest,
  type MakeMachine,
  replayLeader,
} from './driver.fixture.js';
import { ValueInterner } from './numbered.fixture.js';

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
  readonly #make: MakeMachine;
  readonly #lossesMax: number;
  readonly #leaders = new ValueInterner<Leader>();
  readonly #transitions = new Map<string, number>();

  constructor(make: MakeMachine, lossesMax: number) {
    this.#make = make;
    this.#lossesMax = lossesMax;
  }

  get(leaderId: number): Leader {
    return this.#leaders.get(leaderId);
  }

  /** Returns the leader's state after one more input. */
  afterInput(leaderId: number, news: LeaderInput): number {
    const key = `${leaderId} ${JSON.stringify(news)}`;
    let next = this.#transitions.get(key);
    if (next === undefined) {
      const { history } = this.get(leaderId);
      next = this.afterHistory({ ...history, news: [...history.news, news] });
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
    const { asks, open, isResting, snapshot } = replayLeader(history, this.#make);
    const commandIds = asks.map((ask) => this.orders.intern(ask));
    const orders = [...new Set(commandIds)].sort((a, b) => a - b);
    const waiting = open.map((ask) => ({ ask, order: commandIds[ask]! }));
    const losses = news.filter(
      (input) => input.type === 'answered' && input.answer === undefined,
    ).length;
    const awaited = waiting.map(({ order }) => order);
    const identity = [group, term, snapshot, orders, awaited, isResting, losses, commandIds.at(-1)];
    const mayLose = losses < this.#lossesMax;
    return this.#leaders.intern(
      { group, term, history, orders, open: waiting, isResting, mayLose },
      JSON.stringify(identity),
    );
  }
}
