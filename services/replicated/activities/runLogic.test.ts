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
