/**
 * For tests: all that was seen of leaders that drive moves. What one does follows from what it was
 * told, so that it is asked once for all the worlds in which it is told the same.
 */
import {
  type Ask,
  type DriverHistory,
  driverAfter,
  type MakeMachine,
  type News,
} from './driver.fixture.js';
import { Numbered } from './numbered.fixture.js';

/** A leader in some state, with one of the histories that lead there. */
interface Leader {
  readonly group: string;
  readonly term: number;
  readonly history: DriverHistory;
  /** All that it ever asked for: by their numbers, in order. */
  readonly orders: readonly number[];
  /** For what it waits: which of its asks that is, and for which order. */
  readonly open: readonly { readonly ask: number; readonly order: number }[];
  readonly isResting: boolean;
  /** Whether it may miss another answer. */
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

  /** What a leader becomes that is told this. */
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
   * The leader with this history. Two are the same if they have asked for the same, wait for the
   * same, and have the same state: a driver knows nothing that its last ask does not show.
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
