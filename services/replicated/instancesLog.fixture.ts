/** For tests: the instances of one server, and a log that feeds them. */
import type { LeaveOffice } from '../../actors/applying/office.js';
import { ManualClock } from '../../properties/support/manualClock.js';
import type { Duty } from './activities/systemCommand.js';
import type { Update } from './changes/watchable.js';
import type { InstanceAnswer } from './instanceCommand.js';
import { Instances } from './instances.js';
import { replicate } from './replicate.js';
import { newestRules, ruledNumber } from './rules.js';

/** Every command is an entry; `at` is log time, ms. */
export class InstancesLog {
  readonly instances: Instances;
  readonly clock = new ManualClock();
  #index = 0;
  #term = 1;
  #proposed: { readonly duty: Duty; readonly ended: (isApplied: boolean) => void }[] = [];
  #leave: LeaveOffice | undefined;

  /** Of a machine, `m`; or of instances that there are. */
  constructor(machine: object, options: object = {}) {
    if (machine instanceof Instances) {
      this.instances = machine;
      return;
    }
    const make = replicate({ m: machine as never }, { finalKeptMs: 100, traps: true, ...options });
    this.instances = make('s1') as unknown as Instances;
  }

  send(event: { type: string }, at = 0, key = 'k'): InstanceAnswer {
    return this.apply({ machine: 'm', key, event }, at) as InstanceAnswer;
  }

  /** An entry with any command. */
  apply(command: object, at = 0) {
    const entry = { index: ++this.#index, term: this.#term, at, random: () => 0 };
    return this.instances.apply(command as never, entry);
  }

  /** From here on the newest rules apply. */
  adoptsRules(): this {
    this.apply({ duty: 'upgrade', release: ruledNumber({ release: 0, rules: newestRules }) });
    return this;
  }

  get index(): number {
    return this.#index;
  }

  // ---- the office of its server

  /** Its server leads, and what it proposes waits for `commit`. */
  takesOffice(term = this.#term): this {
    this.#term = term;
    this.#leave = this.instances.lead({
      term,
      clock: this.clock,
      propose: (duty, ended = () => {}) => this.#proposed.push({ duty: duty as Duty, ended }),
    });
    return this;
  }

  leavesOffice(): this {
    this.#leave?.();
    return this;
  }

  /** What it has proposed and nobody has committed. */
  get proposed(): readonly Duty[] {
    return this.#proposed.map(({ duty }) => duty);
  }

  /** Applies what its server has proposed, and what it proposes of that. */
  commit(at = 0): this {
    this.clock.settle();
    for (let next = this.#proposed.shift(); next !== undefined; next = this.#proposed.shift()) {
      this.apply(next.duty, at);
      next.ended(true);
      this.clock.settle();
    }
    return this;
  }

  /** What its server has proposed is lost. */
  loses(): this {
    for (const { ended } of this.#proposed.splice(0)) ended(false);
    return this;
  }

  state(key = 'k') {
    return this.instances.query({ machine: 'm', key })?.snapshot;
  }

  watch(key = 'k'): Update[] {
    const seen: Update[] = [];
    this.instances.observe('m', key, (update) => seen.push(update));
    return seen;
  }
}
