/** The run that is embedded in the page, with lookups for navigation that return event indexes. */
import type { PageEvent, PageRun } from '../runViewModel.js';

export class RunModel {
  readonly run: PageRun;
  /** The indexes of the events at which leadership changed, or a fault started or healed. */
  readonly milestones: readonly number[];
  /** For each server's lane, the indexes of its `step` events. */
  readonly steps: readonly (readonly number[])[];

  constructor(run: PageRun) {
    this.run = run;
    this.milestones = this.#indexesWhere(({ isMilestone }) => isMilestone === true);
    this.steps = run.lanes.map((_, number) =>
      this.#indexesWhere(({ lane, type }) => lane === number && type === 'step'),
    );
  }

  /** The index of the step or result that violates an invariant; undefined if there is none. */
  get violationIndex(): number | undefined {
    const { violation, wrongResult, lanes } = this.run;
    if (violation === undefined) return undefined;
    if (wrongResult !== undefined) return wrongResult;
    const last = this.indexAt(violation.at);
    const lane = lanes.findIndex(({ id }) => id === violation.server);
    return this.lastStep(lane, last) ?? last;
  }

  /** Returns the index of the last event at or before the time `ms`, or 0 if there is none. */
  indexAt(ms: number): number {
    return Math.max(
      0,
      this.run.events.findLastIndex(({ at }) => at <= ms),
    );
  }

  /** Returns the index of a lane's last `step` event at or before the event `index`. */
  lastStep(lane: number, index: number): number | undefined {
    return this.steps[lane]?.findLast((step) => step <= index);
  }

  /** Returns an event followed by its chain of causes, newest first. */
  causes(index: number, lengthMax: number): number[] {
    const chain = [index];
    for (let current = index; chain.length < lengthMax;) {
      const cause = (this.run.events[current]?.cause ?? 0) - 1;
      if (cause < 0 || cause >= current) break;
      chain.push(cause);
      current = cause;
    }
    return chain;
  }

  /** Returns the title of an event, prefixed with its server's id. */
  titleOf(index: number): string {
    const { lane, title } = this.run.events[index]!;
    return lane < 0 ? title : `${this.run.lanes[lane]!.id}: ${title}`;
  }

  /** Returns the events whose descriptions, guards or changes contain all words of the query. */
  find(query: string): number[] {
    const words = query.toLowerCase().split(/\s+/u).filter(Boolean);
    if (words.length === 0) return [];
    return this.#indexesWhere(({ summary, type, state, message, guards, changes }, index) => {
      const details = [message, guards?.map(({ guard }) => guard), changes].flat(3);
      const text = [this.titleOf(index), summary, type, state, ...details].join(' ').toLowerCase();
      return words.every((word) => text.includes(word));
    });
  }

  #indexesWhere(matches: (event: PageEvent, index: number) => boolean): number[] {
    return this.run.events.flatMap((event, index) => (matches(event, index) ? index : []));
  }
}

export function formatTime(ms: number): string {
  return `${Math.round(ms * 10_000) / 10_000} ms`;
}
