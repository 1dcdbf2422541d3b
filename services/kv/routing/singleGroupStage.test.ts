/** The order of pipelined commands in a process that has not learned of the other groups yet. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { instrumentPort } from '../../platform/redis/commandPort.js';
import { keySlot } from '../../platform/redis/protocol/keySlot.js';
import { latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { MovingGroups } from '../testSupport/movingGroups.fixture.js';
import { testFrontEnd } from '../testSupport/testClient.fixture.js';

const rejected = expect.stringMatching(/^-CLUSTERDOWN .*nothing was done/u);

/**
 * Starts to move the key `far`, and returns a function that sends one pipeline for each connection
 * to a restarted process. That function returns the replies, without the lengths of strings.
 */
function restarted({ delaysMs = [1], moveMs = 0, isTaken = true } = {}) {
  let messageCount = 0;
  const delayMs = () => delaysMs[messageCount++ % delaysMs.length]!;
  const groups = new MovingGroups(['main', 'main/2'], delayMs);
  const slot = keySlot(latin1Bytes('far'));
  groups.move('main', 'main/2', { first: slot, last: slot }, moveMs, isTaken);
  const port = groups.restartedProcess();
  instrumentPort(port, groups.clock);
  const frontEnd = testFrontEnd(port);
  return (...pipelines: string[][]) => {
    const clients = pipelines.map(() => frontEnd.connect());
    let texts = clients.map((client, n) => client.sendRaw(`${pipelines[n]!.join('\r\n')}\r\n`));
    for (let round = 0; round < 10; round++) {
      groups.clock.advance(200);
      texts = texts.map((text, n) => text + clients[n]!.tick());
    }
    return texts.map((text) => text.split('\r\n').filter((line) => !/^(?:\$\d+)?$/u.test(line)));
  };
}

it('does not let a redirected write overwrite a later one', () => {
  const run = restarted();
  const replies = run(['MSET far old near old', 'SET near new']);
  expect(run(['GET near', 'EXISTS far'])).toEqual([['new', ':0']]);
  expect(replies).toEqual([[rejected, '+OK']]);
});

it.each(['EXISTS near', 'DBSIZE'])('does not acknowledge a write that %s has missed', (read) => {
  const run = restarted({ moveMs: 50 });
  expect(run(['MSET far 1 near 1', read])).toEqual([[rejected, ':0']]);
});

it('retries a write that only other slots, other connections or redirects have followed', () => {
  const run = restarted();
  const pipeline = ['SET near 0', 'MSET far 1 near 1', 'SET other 1', 'INCR far'];
  expect(run(pipeline, ['SET near 2'])).toEqual([['+OK', '+OK', '+OK', ':2'], ['+OK']]);
});

it(
  'applies exactly the acknowledged writes in order, in whatever order outcomes arrive',
  slow,
  async () => {
    const options = fc.record({
      delaysMs: fc.array(fc.nat(9), { minLength: 1 }),
      moveMs: fc.nat(12),
      isTaken: fc.boolean(),
    });
    const keyLists = fc.array(fc.subarray(['far', 'near'], { minLength: 1 }), { minLength: 2 });
    const property = fc.property(options, keyLists, (settings, writes) => {
      const run = restarted(settings);
      const pipeline = writes.map(
        (keys, n) => `MSET ${keys.map((key) => `${key} ${n}`).join(' ')}`,
      );
      const replies = run(pipeline)[0]!;
      expect(replies).toHaveLength(writes.length);
      expect(replies.at(-1)).toBe('+OK');
      for (const key of ['far', 'near']) {
        const last = writes.findLastIndex((keys, n) => keys.includes(key) && replies[n] === '+OK');
        expect(run([`GET ${key}`])).toEqual([[last < 0 ? '$-1' : String(last)]]);
      }
    });
    await fc.assert(property, { seed: 1, numRuns: 100 });
  },
);
