/** Tests the results that a follower computes itself, because the leader sent only an index. */
import { expect, it } from 'vitest';
import {
  type RequestKind,
  requested,
  startRouter,
  timeoutMs,
} from '../../testSupport/harnesses/routerHarness.js';
import { DeferredResult } from '../applying/slicing.js';
import { omittedResultAt } from '../transport/forwardFormat.js';
import type { ForwardAnswer } from '../transport/transport.js';

function forward(kind: RequestKind) {
  const stage = startRouter();
  const responses: ForwardAnswer[] = [];
  stage.follow('b');
  stage.router.request(requested(kind, 7), (response) => responses.push(response));
  return { ...stage, responses, request: stage.sent[0]! };
}

it('a query waits for the index of the leader', () => {
  const { request, apply, responses } = forward('query');
  request.answer(omittedResultAt(3));
  for (const index of [2, 3]) apply({ index, sequence: 0 }, undefined);
  expect(responses).toMatchObject([{ type: 'done', index: 3 }]);
});

it.each([
  ['query', 'notDone'],
  ['command', 'unknown'],
] as const)('a %s is %s if that index is not applied in time', (kind, type) => {
  const { request, clock, apply, responses } = forward(kind);
  request.answer(omittedResultAt(2));
  clock.advance(timeoutMs);
  apply({ index: 2, sequence: 0 }, undefined);
  expect(responses).toMatchObject([{ type }]);
});

it('a command gets the result at that index, although other entries have its tag', () => {
  const { request, apply, responses } = forward('command');
  for (const index of [2, 3, 4]) apply({ index, sequence: request.sequence }, Uint8Array.of(index));
  request.answer(omittedResultAt(3));
  expect(responses).toMatchObject([{ bytes: Uint8Array.of(3) }]);
});

it.each(['done', 'threw'])('a result that is computed in slices can be %s', (type) => {
  const { request, apply, clock, responses } = forward('command');
  function* steps() {
    yield;
    if (type === 'threw') throw new Error('broken');
    return Uint8Array.of(5);
  }
  apply({ index: 2, sequence: request.sequence }, new DeferredResult(steps()));
  request.answer(omittedResultAt(2));
  clock.settle();
  const fields = type === 'done' ? { bytes: Uint8Array.of(5) } : { message: 'broken' };
  expect(responses).toMatchObject([{ type, ...fields }]);
});
