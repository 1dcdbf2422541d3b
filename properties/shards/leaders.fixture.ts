/** Interns and memoizes the states of leaders for the model checker of shard moves. */
import {
  type Ask,
  type DriverHistory,
  driverAfter,
  type MakeMachine,
  type News,
} from './driver.fixture.js';
import { Numbered } from './numbered.fixture.js';

/** A leader's state, with one of the histories that lead to it. */
interface Leader {
  readonly group: string;
  readonly term: number;
  readonly history: DriverHistory;
  /** The interned ids of all commands that it has sent, sorted. */
  readonly orders: readonly number[];
  /** Its pending requests: the index of each, and the id of its command. */
  readonly open: readonly { readonly ask: number; readonly order: number }[];
  readonly isResting: boolean;
  /** Whether it may lose another response. */
  readonly mayLose: boolean;
}

export class Leaders {
  readonly orders = new Numbered<Ask>();
  readonly #make: MakeMachine;
  readonly #lossesMax: number;
  readonly #leaders = new Numbered<Leader>();
  readonly #told = new Map<string, number>();

  constructor(make: MakeMachine, lossesMax: number) {
    this.#make = make;
    this.#lossesMax = lossesMax;
  }

  get(number: number): Leader {
    return this.#leaders.get(number);
  }

  /** Returns the leader's state after one more input. */
  told(number: number, news: News): number {
    const key = `${number} ${JSON.stringify(news)}`;
    let next = this.#told.get(key);
    if (next === undefined) {
      const { history } = this.get(number);
      next = this.after({ ...history, news: [...history.news, news] });
      this.#told.set(key, next);
    }
    return next;
  }

  /**
   * Returns the leader state for a history. Two are equal if they have the same sent commands,
   * pending requests and snapshot, because a mover's last request reveals all its private state.
   */
  after(history: DriverHistory): number {
    const { group, term, news } = history;
    const { asks, open, isResting, snapshot } = driverAfter(history, this.#make);
    const numbers = asks.map((ask) => this.orders.of(ask));
    const orders = [...new Set(numbers)].sort((a, b) => a - b);
    const waiting = open.map((ask) => ({ ask, order: numbers[ask]! }));
    const losses = news.filter((one) => one.type === 'answered' && one.answer === undefined).length;
    const awaited = waiting.map(({ order }) => order);
    const name = [group, term, snapshot, orders, awaited, isResting, losses, numbers.at(-1)];
    const mayLose = losses < this.#lossesMax;
    return this.#leaders.of(
      { group, term, history, orders, open: waiting, isResting, mayLose },
      JSON.stringify(name),
    );
  }
}
