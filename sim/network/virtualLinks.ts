/** Makes the RxJS operators on the simulated network's links use virtual time by default. */
import { asyncScheduler, type SchedulerLike } from 'rxjs';
import { clockScheduler } from '../../actors/observing/clockScheduler.js';
import { type Link, Links } from '../../actors/observing/linkOperators.js';
import type { Clock } from '../../actors/time/clock.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { Network } from './network.js';

export class VirtualLinks {
  readonly #scheduler: SchedulerLike;
  readonly #links: readonly Links[];
  readonly #errors: unknown[] = [];

  constructor(
    link: Link,
    ids: readonly ServerId[],
    network: Network,
    clock: Pick<Clock, 'monotonicMs' | 'schedule'>,
    seed: number,
  ) {
    const scheduler = clockScheduler({
      monotonicMs: () => clock.monotonicMs(),
      schedule: (ms, run) => clock.schedule(ms, () => this.#inVirtualTime(run)),
    });
    this.#scheduler = scheduler;
    this.#links = ids.map((from, number) => {
      const links = new Links({
        link,
        scheduler,
        from,
        seed,
        isMessage: network.codec.isMessage,
        deliver: (to, message) => network.send(number, to, message),
        onError: (error) => this.#errors.push(error),
      });
      for (const to of ids) this.#inVirtualTime(() => links.open(to));
      return links;
    });
    network.intercept = (from, to, message) =>
      this.#inVirtualTime(() => this.#links[from]!.send(to, message));
  }

  /** Throws the first error that a link's RxJS operator has raised, if any. */
  check(): void {
    if (this.#errors.length > 0) throw this.#errors[0];
  }

  close(): void {
    for (const links of this.#links) links.close();
  }

  /** Calls `run` while the default scheduler of RxJS delegates to the cluster's clock. */
  #inVirtualTime(run: () => void): void {
    const original = Object.getOwnPropertyDescriptors(asyncScheduler);
    Object.assign(asyncScheduler, this.#scheduler);
    try {
      run();
    } finally {
      for (const name of Object.keys(this.#scheduler)) {
        Reflect.deleteProperty(asyncScheduler, name);
        if (name in original) Object.defineProperty(asyncScheduler, name, original[name]!);
      }
    }
  }
}
