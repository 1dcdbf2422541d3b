import { AsyncResource } from 'node:async_hooks';
import { setTimeout as pause, setImmediate as turn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { Emit, Json, MapAnswer } from '../app.js';
import { MapCalls } from './nodeMapCalls.js';

type Map = (emit: Emit<Json>) => MapAnswer<Json>;

/** Returns the emitted keys once the call has settled, or the stack of its error. */
async function calledWith(map: Map): Promise<readonly string[] | string> {
  const keys: string[] = [];
  const calls = new MapCalls((key) => keys.push(key));
  try {
    await calls.call(map);
    await calls.over();
    return keys;
  } catch (error) {
    return (error as Error).stack!;
  }
}

/** Starts work without awaiting it, like a buggy app, and swallows its error. */
const forgotten = (work: () => Promise<unknown>): void => void work().catch(() => {});

describe('a call of a map', () => {
  it.each<[string, Map]>([
    ['emits', (emit) => emit('a', 1)],
    ['returns pairs', () => [['a', 1]]],
    ['returns a promise of pairs', async () => [['a', 1]]],
    [
      'returns an async iterable of pairs',
      async function* () {
        await turn();
        yield ['a', 1];
      },
    ],
    [
      'awaits the work that emits',
      async (emit) => {
        await turn().then(() => emit('a', 1));
      },
    ],
  ])('yields its pairs if it %s', async (_, map) => {
    expect(await calledWith(map)).toEqual(['a']);
  });

  it.each<[string, Map]>([
    ['soon', (emit) => forgotten(async () => emit(await Promise.resolve('a'), 1))],
    [
      'in the next event-loop tick',
      (emit) => forgotten(async () => turn().then(() => emit('a', 1))),
    ],
    ['after a while', (emit) => forgotten(async () => pause(300).then(() => emit('a', 1)))],
    [
      'after a while, though it awaits something else',
      async (emit) => {
        forgotten(async () => pause(300).then(() => emit('a', 1)));
        await turn();
      },
    ],
  ])('fails if it emits %s after returning', async (_, map) => {
    const flaw = await calledWith(map);
    expect(flaw).toContain('after it had returned: it must await all work that emits');
    expect(flaw).toContain('nodeMapCalls.test.ts');
  });

  it('may retain its emit function, or an async resource', async () => {
    const kept: unknown[] = [];
    const keepsEmit: Map = async (emit) => {
      kept.push(emit);
      await turn();
      emit('a', 1);
    };
    expect(await calledWith(keepsEmit)).toEqual(['a']);
    const keepsConnection: Map = async (emit) => {
      await turn();
      kept.push(new AsyncResource('Connection'));
      emit('a', 1);
    };
    expect(await calledWith(keepsConnection)).toEqual(['a']);
  });
});
