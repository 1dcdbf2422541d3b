import { expect, it } from 'vitest';
import { encodeCommand } from '../../platform/redis/protocol/commandEncoding.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { operation } from '../store/kvCommand.js';
import { MovingGroups } from '../testSupport/movingGroups.fixture.js';

it('a full queue refuses a new connection, and leaves no hole in a pipeline', () => {
  const groups = new MovingGroups(['first', 'second'], () => 1_000);
  const [port, { clock }, pipeline, newcomer] = [groups.process(), groups, {}, {}];
  // These commands are too large to share an entry, which takes 2 s.
  const append = encodeCommand(operation.append, 0, new Uint8Array(140_000), latin1Bytes('x'));
  const replies: string[] = [];
  const send = (connection: object) =>
    port.execute(
      append,
      (it) => replies.push(it.type === 'done' ? latin1(it.value) : it.type),
      connection,
    );
  for (let n = 0; n < 7; n++) send(pipeline);
  clock.advance(11_000);
  send(newcomer);
  send(pipeline);
  clock.advance(6_000);
  send(newcomer);
  clock.advance(3_000);
  expect(replies.join(' ')).toBe(':1 :2 :3 :4 :5 notDone :6 :7 :8 :9');
});
