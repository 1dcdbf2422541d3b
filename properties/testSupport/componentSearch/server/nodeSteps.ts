/** What the workloads of a server's components share: random steps, random bytes and checks. */
import { inspect, isDeepStrictEqual } from 'node:util';
import { nonZeroBytes } from '../../../../actors/testSupport/walHistory.fixture.js';
import type { ForwardRequest } from '../../../../actors/transport/transport.js';
import { proposal } from '../../../../machines/entry.js';
import type { Dice } from '../../runs/dice.js';

export const ignore = (): void => {};

const show = (value: unknown): string =>
  inspect(value, { depth: 4, maxArrayLength: 12, breakLength: Infinity }).slice(0, 600);

export function holds(rule: string, isTrue: boolean, evidence: unknown = ''): void {
  if (!isTrue) throw new Error(`Broken Rule: ${rule} ${show(evidence)}`);
}

export function same(rule: string, actual: unknown, expected: unknown): void {
  if (!isDeepStrictEqual(actual, expected))
    throw new Error(`Broken Rule: ${rule}: ${show(actual)}, not ${show(expected)}`);
}

/** Returns the code or name of the error that `run` throws, or else its result. */
export function attempt<T>(run: () => T): T | string {
  try {
    return run();
  } catch (error) {
    return (error as { code?: string }).code ?? (error as Error).name;
  }
}

export const errorWith = (code: string): Error => Object.assign(new Error(code), { code });

/** Draws `count` steps. Each run has its own weights, so that some runs are one-sided. */
export function drawSteps(
  dice: Dice,
  count: number,
  steps: Record<string, () => unknown>,
): (() => unknown)[] {
  const urn = Object.values(steps).flatMap((step) => dice.list(1, dice.pick([1, 8]), () => step));
  return dice.list(count, count, () => dice.pick(urn));
}

/** Takes `count` random steps, and calls `verify` after each. */
export function takeSteps(
  dice: Dice,
  count: number,
  verify: () => void,
  steps: Record<string, () => unknown>,
): void {
  for (const step of drawSteps(dice, count, steps)) {
    step();
    verify();
  }
}

/** Removes and returns a random item. */
export const takeAny = <T>(dice: Dice, items: T[]): T | undefined =>
  items.splice(dice.between(0, Math.max(0, items.length - 1)), 1)[0];

export const sumOf = <T>(items: Iterable<T>, sizeOf: (item: T) => number): number =>
  [...items].reduce((sum, item) => sum + sizeOf(item), 0);

const pattern = nonZeroBytes(251);

export function drawBytes(dice: Dice, lengths: readonly number[]): Uint8Array {
  const bytes = Buffer.alloc(dice.pick(lengths), pattern.subarray(dice.between(0, 200)));
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Cuts bytes into copies of random lengths. */
export function drawChunks(dice: Dice, bytes: Uint8Array): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  for (let at = 0; at < bytes.length; at += chunks.at(-1)!.length)
    chunks.push(bytes.slice(at, at + dice.between(1, dice.pick([3, 60, bytes.length]))));
  return chunks;
}

export function requestOf(fields: Partial<ForwardRequest>): ForwardRequest {
  return { ...proposal('command'), kind: 'command', ...fields };
}
