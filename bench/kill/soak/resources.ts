/** Decides whether the memory, files and sockets of long-lived processes level off. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { percentile } from '../../percentile.js';
import { megabytes } from './probe.js';
import type { Timeline } from './timeline.js';

/**
 * `growth` is the noise that is tolerated between the last two thirds of the samples, and `max`
 * limits every sample. Each group keeps up to 8 MiB of log behind a snapshot, in files of 16 MiB.
 */
const limits = {
  heapMB: { growth: 4, max: 400 },
  buffersMB: { growth: 20, max: 500 },
  residentMB: { growth: 64, max: 1_000 },
  openFiles: { growth: 3, max: 100 },
  sockets: { growth: 6, max: 150 },
  files: { growth: 3, max: 50 },
  diskMB: { growth: 40, max: 400 },
} as const;

type Resource = keyof typeof limits;
export type Usage = Readonly<Partial<Record<Resource, number>>>;

/** Each third must hold a round of faults, since the first full memory enlarges pools for good. */
export const samplesMin = 27;

export class Resources {
  readonly #timeline: Timeline;
  readonly #series = new Map<string, { resource: Resource; values: number[] }>();

  constructor(timeline: Timeline) {
    this.#timeline = timeline;
  }

  checkLimits(owner: string, usage: Usage): void {
    for (const [resource, value] of entriesOf(usage)) {
      const { max } = limits[resource];
      if (value > max) this.#timeline.violate(`${owner} has ${value} ${resource}, above ${max}`);
    }
  }

  record(owner: string, usage: Usage): void {
    this.#timeline.note(`usage of ${owner}: ${JSON.stringify(usage)}`);
    this.checkLimits(owner, usage);
    for (const [resource, value] of entriesOf(usage)) {
      const name = `${owner} ${resource}`;
      if (!this.#series.has(name)) this.#series.set(name, { resource, values: [] });
      this.#series.get(name)!.values.push(value);
    }
  }

  /** Reports what still grows. Returns the level of each third, for the series long enough. */
  judge(): readonly (readonly string[])[] {
    return [...this.#series].flatMap(([name, { resource, values }]) => {
      if (values.length < samplesMin) return [];
      const third = values.length / 3;
      const levels = [0, 1, 2].map((n) => levelOf(values.slice(n * third, (n + 1) * third)));
      const texts = levels.map((value) => value.toFixed(1));
      if (isGrowing(resource, levels))
        this.#timeline.violate(`${name} does not level off: ${texts.join(', ')}`);
      return [[name, ...texts]];
    });
  }
}

function isGrowing(resource: Resource, levels: readonly number[]): boolean {
  const { growth } = limits[resource];
  const [early, late] = [levels[1]! - levels[0]!, levels[2]! - levels[1]!];
  // Descriptors need no long warm-up, so two smaller rises in a row are a leak too.
  const isDescriptor = resource === 'sockets' || resource === 'openFiles';
  if (isDescriptor && Math.min(early, late) > growth / 2) return true;
  return late > growth && early + late > 0;
}

/** Returns the lower quartile, because samples also catch the passing cost of a fault. */
const levelOf = (values: readonly number[]): number =>
  percentile(
    values.toSorted((a, b) => a - b),
    25,
  );

const entriesOf = (usage: Usage) => Object.entries(usage) as [Resource, number][];

export function folderUsage(folder: string): Usage {
  const sizes = readdirSync(folder, { recursive: true, encoding: 'utf8' }).flatMap((name) => {
    const stats = statSync(join(folder, name), { throwIfNoEntry: false });
    return stats?.isFile() ? [stats.size] : [];
  });
  return { files: sizes.length, diskMB: megabytes(sizes.reduce((sum, size) => sum + size, 0)) };
}
