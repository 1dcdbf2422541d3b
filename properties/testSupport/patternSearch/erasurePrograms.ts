/** Erases an instance during faults and other calls, and searches the servers' disks for it. */
import { assign, createMachine } from 'xstate';
import { actorAdmin } from '../../../services/replicated/admin/createActorAdmin.js';
import { replicate } from '../../../services/replicated/replicate.js';
import type { DiskImage } from '../../../sim/disks/diskPolicies.js';
import {
  type ClientScenario,
  check,
  checkEqual,
  isRejected,
  type World,
} from '../actorSearch/clientWorld.js';
import type { Dice } from '../runs/dice.js';
import { holdsSecret } from './nodeSecrets.js';

export const secret = 'Zq7-private-4711-address';

export const user = createMachine({
  context: { notes: [] as unknown[] },
  on: {
    note: { actions: assign({ notes: ({ context, event }) => [...context.notes, event.text] }) },
    fail: {
      actions: assign(({ event }) => {
        throw new Error(event.text);
      }),
    },
  },
});

export function filesWithSecret(cluster: World['cluster']): string[] {
  return (Reflect.get(cluster, 'diskImages') as DiskImage[]).flatMap((image) =>
    [...image].filter(([, bytes]) => holdsSecret(bytes, secret)).map(([name]) => name),
  );
}

export function erasureScenario(dice: Dice): ClientScenario {
  const machines = replicate({ user });

  async function erase({ connection, cluster, sleep, below, hasFaults }: World): Promise<void> {
    const logic = machines.actor(connection, 'user', secret);
    const send = (type: string) => logic.execute({ type, text: secret }, { id: type });
    const { index } = await send('note');
    await isRejected(send('fail'));
    await sleep(below(600));
    await logic.forget();
    check(filesWithSecret(cluster).length > 0, 'the search of the files finds nothing');
    for (let attempt = 1; ; attempt++) {
      const result = await actorAdmin(connection).erase!({ machine: 'user', keys: [secret] });
      if (result.isComplete) break;
      check(hasFaults && attempt < 5, 'the erasure fails:', result);
    }
    checkEqual('the files with the secret', filesWithSecret(cluster), []);
    checkEqual('the index of a repeated id', (await send('note')).index, index);
    const error = await send('fail').catch(String);
    check(typeof error === 'string' && error.includes('erased'), 'a repeated rejection:', error);
  }

  /** A call whose result is erased before it arrives is repeated with its id. */
  async function write({ connection, sleep, below, hasFaults }: World): Promise<void> {
    const logic = machines.actor(connection, 'user', 'other');
    for (let n = 0, count = below(30); n < count; n++) {
      await sleep(below(200));
      const send = () => logic.execute({ type: 'note', text: n }, { id: `${n}` });
      const { snapshot } = await (hasFaults ? send().catch(send) : send());
      checkEqual('the notes', snapshot.context.notes, [...Array(n + 1).keys()]);
    }
  }

  return {
    stateMachine: machines,
    limits: { resultGraceMs: dice.pick([0, 500]), obstacleWaitMs: dice.pick([300, 5_000]) },
    programs: { 'Erased Data Is Gone': erase, 'Erasure Loses Nothing': write },
  };
}
