import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { localPort } from '../../kv/testSupport/commandPort.contract.js';
import { encodeWords, testFrontEnd } from '../../kv/testSupport/testClient.fixture.js';
import type { OnOutcome } from './commandPort.js';

const increment = encodeWords(['INCR', 'n']);
/** Like a script, this command may have a long reply. */
const swap = encodeWords(['GETSET', 'a', 'x']);

/** Connections to a group in virtual time, which serves all submitted commands in each round. */
function setUp(costs: { commandMs: number; roundTripMs: number }, connectionCount = 1) {
  const local = localPort();
  const submitted: [Uint8Array, OnOutcome][] = [];
  let workMs = 0;
  const { connect } = testFrontEnd({
    ...local,
    execute: (command, done) => void submitted.push([command, done]),
    workMs: () => workMs,
  });
  const clients = Array.from({ length: connectionCount }, connect);

  /** Sends a pipeline on each connection. Returns the replies, and the size of each round. */
  return (pipeline: string, isDown = false) => {
    const rounds: number[] = [];
    let replies = clients.map((client) => client.sendRaw(pipeline)).join('');
    while (submitted.length > 0) {
      rounds.push(submitted.length);
      workMs += submitted.length * costs.commandMs;
      local.nowMs += submitted.length * costs.commandMs + costs.roundTripMs;
      for (const [command, done] of submitted.splice(0)) {
        if (isDown) done({ type: 'notDone', reason: 'no leader' });
        else local.execute(command, done);
      }
      replies += clients.map((client) => client.tick()).join('');
    }
    return { rounds, replies };
  };
}

describe('a bulk load', () => {
  it('puts only a short stretch of work ahead of other connections', () => {
    const { rounds } = setUp({ commandMs: 5, roundTripMs: 1 })(swap.repeat(500));
    expect(Math.max(...rounds)).toBeLessThanOrEqual(48);
  });

  it('shares that stretch with other bulk loads', slow, () => {
    const { rounds } = setUp({ commandMs: 1, roundTripMs: 1 }, 4)(swap.repeat(1_000));
    expect(Math.max(...rounds)).toBeLessThanOrEqual(256);
  });

  it('of plain writes narrows once they prove costly, and keeps its order', slow, () => {
    const { rounds, replies } = setUp({ commandMs: 5, roundTripMs: 1 })(increment.repeat(2_000));
    expect(Math.max(...rounds.slice(1))).toBeLessThanOrEqual(48);
    expect(replies).toBe(Array.from({ length: 2_000 }, (_, n) => `:${n + 1}\r\n`).join(''));
  });

  it('is not narrowed by a slow disk or a distant leader', slow, () => {
    const run = setUp({ commandMs: 0.5, roundTripMs: 300 });
    expect(run(increment.repeat(2_048)).rounds).toEqual([1_024, 1_024]);
    expect(run(swap.repeat(1_000)).rounds.length).toBeLessThanOrEqual(6);
    expect(run(swap.repeat(1_000)).rounds).toEqual([1_000]);
  });

  it('widens again when its commands become cheap', slow, () => {
    const costs = { commandMs: 50, roundTripMs: 1 };
    const run = setUp(costs);
    run(increment.repeat(100));
    costs.commandMs = 0.01;
    expect(run(increment.repeat(1_000)).rounds).toEqual([16, 128, 856]);
  });

  it('does not fail window by window during an outage', () => {
    const run = setUp({ commandMs: 50, roundTripMs: 1 });
    run(increment.repeat(100));
    expect(run(increment.repeat(200), true).rounds).toEqual([16, 184]);
  });
});
