import { describe, expect, it } from 'vitest';
import { createActor } from 'xstate';
import { board } from './jobQueue.js';

describe('the board', () => {
  it('lists each job once, in posting order, until it is removed', () => {
    const actor = createActor(board).start();
    for (const job of ['a', 'b', 'a', 'c']) actor.send({ type: 'post', job });
    expect(actor.getSnapshot().context.jobs).toEqual(['a', 'b', 'c']);
    actor.send({ type: 'remove', job: 'b' });
    actor.send({ type: 'remove', job: 'b' });
    expect(actor.getSnapshot().context.jobs).toEqual(['a', 'c']);
  });
});
