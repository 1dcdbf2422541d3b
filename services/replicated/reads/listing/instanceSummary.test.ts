import { expect, it, vi } from 'vitest';
import { clipEvent, obstacleOf } from './instanceSummary.js';

it('an event is whole up to the limit, in which undefined fields do not count', () => {
  const absent = Object.fromEntries(Array.from({ length: 20 }, (_, n) => [n, undefined]));
  const event = { type: 'a', n: 1, ...absent } as never;
  expect([clipEvent(event, 18), clipEvent(event, 17)]).toEqual([event, { type: 'a' }]);
});

it('an event without a type is shown without its fields', () => {
  expect(clipEvent({ type: 7, n: 1 }, 100)).toEqual({ type: '' });
});

it('a long event is read only up to the limit', () => {
  const get = vi.fn();
  const rest = Object.defineProperty({}, 'field', { get, enumerable: true });
  expect(clipEvent({ type: 'a', text: 'x'.repeat(100), rest }, 100)).toEqual({ type: 'a' });
  expect(get).not.toHaveBeenCalled();
});

it('a skipped repair tells a failed instance from a final one', () => {
  const reasons = ['error', 'done'].map((status) => obstacleOf('send', { status } as never));
  expect(reasons).toEqual(['it has failed', 'it is final']);
});
