import { Subject } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { fromObservable } from 'xstate';
import { runLogic } from './runLogic.js';

it('reports each value of an observable once, whatever events the observable gets', () => {
  const values$ = new Subject<number>();
  const listener = { onReport: vi.fn(), onDone: vi.fn(), onError: vi.fn() };
  const call = {
    input: undefined,
    signal: new AbortController().signal,
    token: 1,
    id: 'a',
    attempt: 1,
  };
  const send = runLogic(
    fromObservable(() => values$),
    call,
    listener,
  );
  values$.next(3);
  send({ type: 'ignored' });
  values$.next(3);
  expect(listener.onReport.mock.calls).toEqual([
    ['snapshot', 3],
    ['snapshot', 3],
  ]);
});

it('ends with an error if a report cannot be made', () => {
  const error = new Error('no room');
  const listener = {
    onReport: () => {
      throw error;
    },
    onDone: vi.fn(),
    onError: vi.fn(),
  };
  const values$ = new Subject<number>();
  runLogic(
    fromObservable(() => values$),
    { signal: new AbortController().signal } as never,
    listener,
  );
  values$.next(1);
  expect(listener.onError.mock.calls).toEqual([[error]]);
});
