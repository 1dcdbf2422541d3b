/** Removes a process from its group while it coordinates transactions, in virtual time. */
import { expect, it } from 'vitest';
import { VirtualNode } from '../../../testSupport/virtualNode/nodeVirtualNode.js';
import { GroupProcess } from '../../evidence/searches/nodeHosts/nodeGroupProcess.js';
import type { RespValue } from '../kv/respClient.js';

/** Starts `main` on three processes, and `main/2` on a fourth. */
async function startCluster(node: VirtualNode): Promise<readonly GroupProcess[]> {
  const main = ['s1', 's2', 's3'].map((id, n) => new GroupProcess(node, 'main', n, id));
  const other = new GroupProcess(node, 'main/2', 3, 's1');
  for (const process of [...main, other]) await process.initialize().then(() => process.start());
  await node.sleep(1_000);
  const add = Object.fromEntries(main.slice(1).map(({ id, address }) => [id, address]));
  await main[0]!.call('RAFTCHART', 'CHANGE', JSON.stringify({ add }));
  await node.sleep(3_000);
  await main[0]!.plan({ type: 'join', groups: { 'main/2': [other.address] } });
  await node.sleep(10_000);
  return [...main, other];
}

it.each([1, 2])(
  'a removed process runs transactions through the other members, with seed %i',
  async (seed) => {
    const node = new VirtualNode(seed);
    const violation = await node.run(async () => {
      const processes = await startCluster(node);
      const [leader, removed] = [processes[0]!, processes[2]!];
      const endMs = node.clock.monotonicMs() + 1_000;
      const writers = Array.from({ length: 8 }, async (_, n) => {
        // The tags `a` and `b` are in different halves of the slots.
        const [a, b, redis] = [`{a}${n}`, `{b}${n}`, removed.connect()];
        let [count, reply]: [number, RespValue] = [0, 'OK'];
        while (reply === 'OK' && node.clock.monotonicMs() < endMs)
          reply = await redis.call('MSET', a, String(++count), b, String(count));
        await node.sleep(10_000);
        const stored = ((await leader.call('MGET', a, b)) as RespValue[]).map(Number);
        // A write that was in flight to the leader has an unknown outcome, but no other error.
        expect(['OK', { error: expect.stringMatching(/^UNKNOWN /u) }]).toContainEqual(reply);
        expect(reply === 'OK' ? [count] : [count - 1, count]).toContain(stored[0]);
        expect(stored[1]).toBe(stored[0]);
      });
      await node.sleep(node.dice.between(50, 200));
      await leader.call('RAFTCHART', 'CHANGE', JSON.stringify({ remove: [removed.id] }));
      await Promise.all(writers);
      expect(await removed.call('MSET', '{a}', '1', '{b}', '1')).toBe('OK');
      for (const process of processes) await process.stop();
      // The timeouts of the last requests end meanwhile.
      await node.sleep(40_000);
    });
    expect(violation).toBeUndefined();
  },
);
