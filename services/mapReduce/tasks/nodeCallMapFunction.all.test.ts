import { AsyncResource } from 'node:async_hooks';
import { setTimeout as pause, setImmediate as turn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { Emit, Json, MapAnswer } from '../job/app.js';
import { MapCalls } from './nodeCallMapFunction.js';

type MapFunction = (emit: Emit<Json>) => MapAnswer<Json>;

/** Returns the emitted keys once the call has settled, or the stack of its error. */
async function callMap(map: MapFunction): Promise<readonly string[] | string> {
  const keys: string[] = [];
  const calls = new MapCalls((key) => keys.push(key));
  try {
    await calls.call(map);
    await calls.settle();
    return keys;
  } catch (error) {
    return (error as Error).stack!;
  }
}

/** Starts work without awaiting it, like a buggy app, and swallows its error. */
const fireAndForget = (work: () => Promise<unknown>): void => void work().catch(() => {});

describe('a call of a map', () => {
  it.each<[string, MapFunction]>([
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
    expect(await callMap(map)).toEqual(['a']);
  });

  it.each<[string, MapFunction]>([
    ['soon', (emit) => fireAndForget(async () => emit(await Promise.resolve('a'), 1))],
    [
      'in the next event-loop tick',
      (emit) => fireAndForget(async () => turn().then(() => emit('a', 1))),
    ],
    ['after a while', (emit) => fireAndForget(async () => pause(300).then(() => emit('a', 1)))],
    [
      'after a while, though it awaits something else',
      async (emit) => {
        fireAndForget(async () => pause(300).then(() => emit('a', 1)));
        await turn();
      },
    ],
  ])('fails if it emits %s after returning', async (_, map) => {
    const stack = await callMap(map);
    expect(stack).toContain('after it had returned: it must await all work that emits');
    expect(stack).toContain('nodeCallMapFunction.all.test.ts');
  });

  it('may retain its emit function, or an async resource', async () => {
    const kept: unknown[] = [];
    const keepsEmit: MapFunction = async (emit) => {
      kept.push(emit);
      await turn();
      emit('a', 1);
    };
    expect(await callMap(keepsEmit)).toEqual(['a']);
    const keepsConnection: MapFunction = async (emit) => {
      await turn();
      kept.push(new AsyncResource('Connection'));
      emit('a', 1);
    };
    expect(await callMap(keepsConnection)).toEqual(['a']);
  });
});
