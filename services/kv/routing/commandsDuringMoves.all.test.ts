/**
 * Commands of every shape that is split, batched or retried, in pipelines, while slots move. Each
 * reply must equal that of a single group, except that CROSSSLOT may reject a command.
 */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { triesAll } from '../../../testSupport/sampling.js';
import { keySlot } from '../../platform/redis/protocol/keySlot.js';
import { latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { MovingGroups } from '../testSupport/movingGroups.fixture.js';
import { type TestClient, testFrontEnd } from '../testSupport/testClient.fixture.js';

const names = ['main', 'main/2', 'main/3'];
/** The slots of `b` and `f` are neighbours in one of these ranges, and so are `c` and `g`. */
const keys = ['a', 'b', 'c', 'd', 'f', 'g'];
const rangeOf = (key: string) => {
  const first = keySlot(latin1Bytes(key)) & ~2047;
  return { first, last: first + 2047 };
};

const key = fc.constantFrom(...keys);
const keyedCommand = fc
  .tuple(fc.nat(10), key, key, fc.nat(99))
  .map(
    ([shape, k, l, n]) =>
      [
        `APPEND ${k} ${n}`,
        `GET ${k}`,
        `GETDEL ${k}`,
        `MSET ${k} ${n} ${l} ${n}`,
        `MSET ${l} ${n} ${k} ${n}`,
        `MSETNX ${k} ${n} ${l} ${n}`,
        `MGET ${k} ${l}`,
        `EXISTS ${k} ${l}`,
        `DEL ${k} ${l}`,
        `RENAME ${k} ${l}`,
        `COPY ${k} ${l} REPLACE`,
      ][shape]!,
  );
const request = fc.oneof(
  { weight: 6, arbitrary: keyedCommand.map((command) => [command]) },
  { weight: 1, arbitrary: fc.constantFrom(['DBSIZE'], ['SCAN 0 COUNT 100']) },
  {
    weight: 2,
    arbitrary: fc
      .array(keyedCommand, { minLength: 1, maxLength: 3 })
      .map((commands) => ['MULTI', ...commands, 'EXEC']),
  },
);
const action = fc.oneof(
  { weight: 3, arbitrary: fc.record({ requests: fc.array(request, { maxLength: 6 }) }) },
  { weight: 2, arbitrary: fc.record({ passMs: fc.nat(6) }) },
  {
    weight: 2,
    arbitrary: fc.record({ key, to: fc.constantFrom(...names), takesMs: fc.nat(10) }),
  },
);

const endMarker = '$3\r\nend\r\n';
const textOf = (commands: readonly string[]) => `${[...commands, 'ECHO end'].join('\r\n')}\r\n`;

/** Lets time pass until `count` requests have replies, and returns them. */
function repliesOf(client: TestClient, groups: MovingGroups, written: string, count: number) {
  let text = written;
  for (let round = 0; round < 4_000 && text.split(endMarker).length <= count; round++) {
    groups.clock.advance(2);
    text += client.tick();
  }
  return text.split(endMarker).slice(0, -1);
}

/** Whether a request needs two keys in one group that a move can separate. */
function maySpanGroups(commands: readonly string[]): boolean {
  return commands.some((command) => {
    const [name = '', first = '', ...others] = command.split(' ');
    const needsOneGroup =
      ['RENAME', 'COPY'].includes(name) || (name === 'MSETNX' && commands.length > 1);
    const second = others[name === 'MSETNX' ? 1 : 0] ?? '';
    return needsOneGroup && rangeOf(first).first !== rangeOf(second).first;
  });
}

it('gives the replies of a single group while slots move', async () => {
  const delays = fc.array(fc.nat(3), { minLength: 1, maxLength: 9 });
  const hosted = fc.constantFrom(names, ['main']);
  const actions = fc.array(action, { minLength: 8, maxLength: 30 });
  const property = fc.property(actions, delays, hosted, (steps, delaysMs, hostedNames) => {
    let delayIndex = 0;
    const groups = new MovingGroups(names, () => delaysMs[delayIndex++ % delaysMs.length]!);
    groups.move('main', 'main/2', rangeOf('c'));
    const client = testFrontEnd(groups.process(hostedNames)).connect();
    const requests: (readonly string[])[] = [];
    let written = '';
    for (const step of steps) {
      if ('passMs' in step) groups.clock.advance(step.passMs);
      else if ('requests' in step) {
        for (const commands of step.requests) requests.push(commands);
        written += client.sendRaw(step.requests.map(textOf).join(''));
      } else {
        const from = groups.ownerOf(rangeOf(step.key).first);
        if (from !== undefined && from !== step.to)
          groups.move(from, step.to, rangeOf(step.key), 1 + step.takesMs);
      }
      written += client.tick();
    }
    const replies = repliesOf(client, groups, written, requests.length);
    expect(replies.length).toBe(requests.length);
    const single = new MovingGroups(['main']);
    const model = testFrontEnd(single.process()).connect();
    for (const [index, commands] of requests.entries()) {
      if (replies[index]!.includes('-CROSSSLOT') && maySpanGroups(commands)) continue;
      // SCAN may stop early with a cursor, if a move has divided the slots into many ranges.
      if (commands[0]!.startsWith('SCAN') && /^\*2\r\n\$\d+\r\n[1-9]/u.test(replies[index]!))
        continue;
      const [expected] = repliesOf(model, single, model.sendRaw(textOf(commands)), 1);
      expect(replies[index], commands.join('; ')).toBe(expected);
    }
  });
  await fc.assert(property, { seed: 31, numRuns: triesAll ? 100 : 2, endOnFailure: true });
});

it('rejects an EXEC whose RENAME a move divides between two attempts', () => {
  const groups = new MovingGroups(names, () => 1);
  groups.move('main', 'main/2', rangeOf('c'));
  const client = testFrontEnd(groups.process()).connect();
  const slot = keySlot(latin1Bytes('f'));
  groups.move('main', 'main/3', { first: slot, last: slot }, 5);
  const written = client.sendRaw(textOf(['MULTI', 'SET b 1', 'RENAME b f', 'SET c 1', 'EXEC']));
  expect(repliesOf(client, groups, written, 1)[0]).toContain('-CROSSSLOT');
  expect(groups.groups.map(({ keyCount }) => keyCount)).toEqual([0, 0, 0]);
});

it('replies to batched MSETs whose keys a move has brought into one group', () => {
  const groups = new MovingGroups(names, () => 1);
  groups.move('main', 'main/2', { first: 8_192, last: 16_383 });
  const client = testFrontEnd(groups.process()).connect();
  const isLow = (name: string) => keySlot(latin1Bytes(name)) < 8_192;
  const all = Array.from({ length: 60 }, (_, n) => `key${n}`);
  const [low, high] = [all.filter(isLow), all.filter((name) => !isLow(name))];
  const requests = low.slice(0, 20).map((name, n) => [`MSET ${name} 1 ${high[n]} 1`]);
  const written = client.sendRaw(requests.map(textOf).join(''));
  groups.clock.settle();
  groups.move('main/2', 'main', { first: 8_192, last: 16_383 });
  expect(repliesOf(client, groups, written, 20)).toEqual(requests.map(() => '+OK\r\n'));
});
