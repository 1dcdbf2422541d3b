/** Erases an instance during faults and other calls, and searches the servers' disks for it. */

import { assign, createMachine } from 'xstate';
import type { RaftError } from '../../../../../../actors/raftError.js';
import { actorAdmin } from '../../../../../../services/replicated/admin/createActorAdmin.js';
import { shardOf } from '../../../../../../services/replicated/log/sharding/shardsOfRequest.js';
import { replicate } from '../../../../../../services/replicated/replicate.js';
import { reply } from '../../../../../../services/replicated/step/messages/reply.js';
import type { DiskImage } from '../../../../../../sim/disks/diskPolicies.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import { check, checkEqual, isRejected } from '../../../../../../testSupport/runs/programChecks.js';
import type { Workload, World } from '../../world.js';
import { holdsSecret } from './nodeSecrets.js';

export const secret = 'Zq7-private-4711-address';

export const user = createMachine({
  context: { notes: [] as unknown[] },
  on: {
    note: {
      actions: [
        assign({ notes: ({ context, event }) => [...context.notes, event.text] }),
        reply(({ event }) => event.text),
      ],
    },
    fail: {
      actions: assign(({ event }) => {
        throw new Error(event.text);
      }),
    },
  },
});

export function filesWithSecret(cluster: object): string[] {
  return (Reflect.get(cluster, 'diskImages') as DiskImage[]).flatMap((image) =>
    [...image].filter(([, bytes]) => holdsSecret(bytes, secret)).map(([name]) => name),
  );
}

/** Returns a key whose receipts share their queue with those of the secret. */
function neighbourKey(): string {
  for (let n = 0; ; n++) if (shardOf('user', `${n}`) === shardOf('user', secret)) return `${n}`;
}

export function erasureWorkload(dice: Dice, isAlone: boolean): Workload {
  const machines = replicate({ user }, { feeds: { user: !isAlone } });
  const keys = dice.oneIn(2) ? [secret] : [secret, `${secret}-2`];
  let onErased: () => void;
  const erased = new Promise<void>((resolve) => (onErased = resolve));

  async function erase({
    connection,
    cluster,
    sleep,
    below,
    faults,
    hasFaults,
  }: World): Promise<void> {
    const logic = machines.actor(connection, 'user', secret);
    const send = (type: string) => logic.execute({ type, text: secret }, { id: type });
    const { index } = await send('note');
    await isRejected(send('fail'));
    const logics = keys.map((key) => machines.actor(connection, 'user', key));
    for (const it of logics) await it.execute({ type: 'note', text: secret }, { id: 'more' });
    await sleep(below(600));
    for (const it of logics) await it.forget();
    check(filesWithSecret(cluster).length > 0, 'the search of the files finds nothing');
    // The receipts hold the secret too, and move before, during or after the erasure.
    if (hasFaults) {
      faults.add(60);
      void sleep(below(60)).then(() => cluster.moveAway(shardOf('user', secret)));
      await sleep(below(60));
    }
    for (let cursor: string | undefined; ; await sleep(20)) {
      const startMs = cluster.clock.monotonicMs();
      const result = await actorAdmin(connection).erase!(
        cursor === undefined ? { machine: 'user', keys } : { cursor },
      );
      if (result.isComplete) break;
      cursor = result.cursor;
      check(cursor !== undefined || faults.explain(startMs), 'the erasure fails:', result);
    }
    checkEqual('the files with the secret', filesWithSecret(cluster), []);
    onErased();
    checkEqual('the index of a repeated id', (await send('note')).index, index);
    const error = await send('fail').catch(String);
    check(typeof error === 'string' && error.includes('erased'), 'a repeated rejection:', error);
  }

  /** A call whose result is erased before it arrives is repeated with its id. */
  async function write({ connection, cluster, sleep, below, faults }: World): Promise<void> {
    const logic = machines.actor(connection, 'user', neighbourKey());
    const send = (n: number) => logic.execute({ type: 'note', text: n }, { id: `${n}` });
    const count = 1 + below(30);
    for (let n = 0; n < count; n++) {
      await sleep(below(200));
      const startMs = cluster.clock.monotonicMs();
      const { snapshot } = await send(n).catch((error: RaftError) => {
        if (error.code !== 'RAFT_SESSION_EXPIRED' || !faults.explain(startMs)) throw error;
        return send(n);
      });
      checkEqual('the notes', snapshot?.context.notes, [...Array(n + 1).keys()]);
    }
    await erased;
    const repeat = await send(0);
    checkEqual(
      'a repeated call',
      [repeat.reply, repeat.snapshot?.context.notes.length],
      [0, count],
    );
  }

  return {
    code: () => machines,
    limits: {
      ...(isAlone && { resultGraceMs: dice.pick([0, 500]) }),
      obstacleWaitMs: dice.pick([300, 5_000]),
      purgeWaitMs: dice.pick([0, 20_000]),
    },
    programs: { 'Erased Data Is Gone': erase, 'Erasure Loses Nothing': write },
  };
}
