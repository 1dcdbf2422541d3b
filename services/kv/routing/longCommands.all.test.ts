/** Commands and replies with more elements than a function call can take as arguments. */
import { expect, it } from 'vitest';
import { triesAll } from '../../../testSupport/sampling.js';
import type { OnOutcome } from '../../platform/redis/commandPort.js';
import { commandFromFields } from '../../platform/redis/protocol/commandEncoding.js';
import { FieldReader } from '../../platform/redis/protocol/fields.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import type { Reply } from '../../platform/redis/protocol/reply.js';
import { operation } from '../store/kvCommand.js';
import { MovingGroups } from '../testSupport/movingGroups.fixture.js';
import { GroupsPort } from './groupsPort.js';

const fail = (_: Uint8Array, done: OnOutcome) => done({ type: 'notDone', reason: 'stopping' });

function lengthOf(reply: Reply): number {
  let length = 0;
  for (const reader = new FieldReader(reply, 1); reader.hasMore; reader.next()) length++;
  return length;
}

it('runs MSETs of 150,000 pairs and KEYS, with most keys in one of two groups', () => {
  const groups = new MovingGroups(['main', 'main/2']);
  groups.move('main', 'main/2', { first: 0, last: 99 });
  const port = groups.process();
  const run = (kind: 'execute' | 'query', opcode: number, fields: readonly Uint8Array[]) => {
    let reply: Reply = latin1Bytes('none');
    port[kind](commandFromFields(opcode, 0, fields), (outcome) => {
      if (outcome.type === 'done') reply = outcome.value;
    });
    groups.clock.advance(1_000);
    return reply;
  };
  const msetCount = triesAll ? 2 : 1;
  for (let mset = 0; mset < msetCount; mset++) {
    const keys = Array.from({ length: 150_000 }, (_, n) => latin1Bytes(`${mset}.${n}`));
    const pairs = keys.flatMap((key) => [key, key]);
    expect(latin1(run('execute', operation.setAll, pairs))).toBe('+OK');
  }
  expect(lengthOf(run('query', operation.keys, [latin1Bytes('*')]))).toBe(msetCount * 150_000);
});

it('rejects a long queue of commands on one slot without recursion', () => {
  const groups = new MovingGroups(['main', 'main/2']);
  const port = new GroupsPort({
    hosted: groups.groups.map((group) => group.hosted({ execute: fail, query: fail }, 's1')),
    remote: () => ({ execute: fail, query: fail }),
    processInfo: { status: () => ({}), wallMs: () => 0 },
    clock: groups.clock,
  });
  const command = commandFromFields(operation.getAndRemove, 0, [latin1Bytes('key')]);
  let count = 0;
  for (let n = 0; n < 5_000; n++) port.execute(command, () => count++);
  groups.clock.advance(1);
  expect(count).toBe(5_000);
});
