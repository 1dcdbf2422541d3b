/** The operations of the loads, and the instances that their events go to. */
import { randomUUID } from 'node:crypto';
import type { Turn } from './charts.js';
import { range } from './systems/system.js';

/** Turnstiles that get events in turn. Their contexts have the lines of an order. */
export interface Population {
  readonly count: number;
  readonly kilobytes: number;
  readonly hasDates?: true;
  /** Whether each event appends a line. */
  readonly appends?: true;
  /** On raftchart: whether the counter of turns has an index. */
  readonly isIndexed?: true;
}

const knownPopulations = {
  small: { count: 1_000, kilobytes: 0 },
  large: { count: 1_000, kilobytes: 8 },
  order: { count: 1_000, kilobytes: 4 },
  manyOrders: { count: 20_000, kilobytes: 4 },
  largeOrder: { count: 1_000, kilobytes: 40 },
  indexedOrder: { count: 250, kilobytes: 40, isIndexed: true },
  datedOrder: { count: 250, kilobytes: 40, hasDates: true },
  growingOrder: { count: 250, kilobytes: 40, appends: true },
} as const;

export type PopulationName = keyof typeof knownPopulations;
export const populations: Readonly<Record<PopulationName, Population>> = knownPopulations;

/** Only raftchart runs `children` and `start`. */
export type Operation =
  | { readonly kind: 'event'; readonly to: PopulationName; readonly hasId: boolean }
  | { readonly kind: 'workflow' }
  | { readonly kind: 'children'; readonly width: number }
  | { readonly kind: 'start'; readonly kilobytes: number };

export const event: Operation = { kind: 'event', to: 'small', hasId: false };
export const workflow: Operation = { kind: 'workflow' };

export function eventWithId(to: PopulationName): Operation {
  return { kind: 'event', to, hasId: true };
}

export const turn: Turn = { type: 'turn' };
export const linesPerKilobyte = 13;

/** A line with a date has a shorter article, so that both kinds are about equally long. */
export function lineOf(n: number, hasDate = false): object {
  const line = { article: randomUUID(), quantity: n, cents: 199 * n };
  return hasDate ? { article: line.article.slice(-12), cents: line.cents, at: new Date() } : line;
}

export function linesOf(kilobytes: number, hasDates = false): object[] {
  return range(kilobytes * linesPerKilobyte).map((n) => lineOf(n, hasDates));
}

/** Returns an event that puts the lines of an order into the context. */
export function turnWithData(kilobytes: number, hasDates = false): Turn {
  return kilobytes === 0 ? turn : { ...turn, data: { lines: linesOf(kilobytes, hasDates) } };
}
