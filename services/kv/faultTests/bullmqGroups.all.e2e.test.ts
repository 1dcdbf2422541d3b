/** Runs unchanged BullMQ on three groups, and moves the slot of its hash tag under it. */
import { afterAll, expect, it } from 'vitest';
import { groupPortOffset } from '../../../cli/cluster/client/groupPorts.js';
import { freeBasePort } from '../../../cli/freePorts.js';
import { liveViewPortOffset, raftPortOffset } from '../../../cli/optionValues.js';
import { TempWorkspace } from '../../../cli/testSupport/commandRun.fixture.js';
import { runInProcess } from '../../../cli/testSupport/inProcess.fixture.js';
import { eventually } from '../../../testSupport/eventually.js';
import { keySlot } from '../../platform/redis/protocol/keySlot.js';
import { latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import type { ShardsReport } from '../../platform/sharding/admin/shardsReport.js';
import { runBullmq } from './bullmq.fixture.js';

const workspace = new TempWorkspace();
afterAll(() => workspace.remove());

it('BullMQ loses no job while its slot moves through three groups', async () => {
  const offsets = [
    0,
    liveViewPortOffset,
    ...[0, 1, 2].map((number) => raftPortOffset + number * groupPortOffset),
  ];
  const port = await freeBasePort([0, 1, 2].flatMap((i) => offsets.map((offset) => i + offset)));
  const ports = [port, port + 1, port + 2];
  workspace.run('start', '--groups=3', `--port=${port}`);
  const connect = `--connect=${ports.map((each) => `127.0.0.1:${each}`).join(',')}`;
  const shards = async (...args: readonly string[]): Promise<string> => {
    const { exitCode, stdout, stderr } = await runInProcess('shards', ...args, connect);
    expect(exitCode, stderr).toBe(0);
    return stdout;
  };
  const groups = async () => (JSON.parse(await shards('status', '--json')) as ShardsReport).groups;
  await eventually(async () =>
    expect((await groups()).map(({ slots }) => slots)).toEqual([5_462, 5_461, 5_461]),
  );

  const slot = keySlot(latin1Bytes('{bull}'));
  await runBullmq(ports, '{bull}', async () => {
    const first = (await groups()).findIndex(({ keys }) => keys! > 0);
    for (const step of [1, 2, 3]) {
      const index = (first + step) % 3;
      const { name } = (await groups())[index]!;
      await eventually(() => shards('move', `${slot}-${slot}`, name));
      await eventually(async () =>
        expect((await groups()).map(({ keys }) => keys! > 0)).toEqual(
          [0, 1, 2].map((other) => other === index),
        ),
      );
    }
  });
});
