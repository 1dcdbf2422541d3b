/** A program of the search `actors`: erases an instance whose shard moves between two groups. */
import { actorAdmin } from '../../../services/replicated/admin/createActorAdmin.js';
import { interrupterOption, replicate } from '../../../services/replicated/replicate.js';
import { shardOf } from '../../../services/replicated/sharding/shardsOfRequest.js';
import { check, checkEqual, patient } from '../actorSearch/clientWorld.js';
import { SimulatedInterrupter } from '../actorSearch/simulatedInterrupter.js';
import { groupNames, MachineCluster } from '../deploySearch/machineCluster.js';
import { Dice } from '../runs/dice.js';
import { filesWithSecret, secret, user } from './erasurePrograms.js';

const law = 'Erased Data Is Gone';

export function playShardedErasure(seed: number): Promise<string | undefined> {
  const dice = new Dice(seed);
  const options: object = { [interrupterOption]: () => new SimulatedInterrupter() };
  const machines = replicate({ user }, options);
  const layout = { servers: 1, isSplit: dice.oneIn(2), abstractLog: false };
  const cluster = new MachineCluster({ seed, ...layout, codeOf: () => machines });
  const shard = shardOf('user', secret);
  const move = () =>
    cluster.move(shard, groupNames.find((it) => !cluster.storeOf(it).serves(shard))!);
  return cluster.run(law, async () => {
    const connection = cluster.connect();
    const [logic, admin] = [machines.actor(connection, 'user', secret), actorAdmin(connection)];
    const send = () => logic.execute({ type: 'note', text: secret }, { id: 'x', ...patient });
    const erase = () => admin.erase!({ machine: 'user', keys: [secret] });
    await send();
    check(!(await erase()).isComplete, 'an existing instance counts as erased');
    if (dice.oneIn(2)) move();
    await cluster.until(law, () => cluster.unfinishedMove);
    await logic.forget();
    check(filesWithSecret(cluster).length > 0, 'the search of the files finds nothing');
    // The receipt holds the secret too, and moves before, during or after the erasure.
    const [result] = await Promise.all([
      cluster.sleep(dice.between(0, 60)).then(erase),
      cluster.sleep(dice.between(0, 60)).then(move),
    ]);
    checkEqual('the erasure', result, { isComplete: true, problems: [] });
    await cluster.until(law, () => cluster.unfinishedMove);
    checkEqual('the files with the secret', filesWithSecret(cluster), []);
    await send();
    checkEqual(
      'whether a repeated id applies',
      await logic.exists(),
      false,
      'Erasure Loses Nothing',
    );
  });
}
