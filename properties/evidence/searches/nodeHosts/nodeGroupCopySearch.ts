/**
 * The workload of the search `shards` in which whole groups are copied, moved, emptied or rolled
 * back. `shards check` must name the problem, and its remedy must work. No request may take effect
 * in a wrong group, so the keys always match a model.
 */
import type { GroupDirectory } from '../../../../services/platform/sharding/admin/groupDirectory.js';
import type {
  CheckReport,
  ShardsProblem,
} from '../../../../services/platform/sharding/admin/shardsCheck.js';
import type { ShardsReport } from '../../../../services/platform/sharding/admin/shardsReport.js';
import { VirtualNode } from '../../../../testSupport/virtualNode/nodeVirtualNode.js';
import { slotOfKey } from '../../../services/kv/kvHistory.js';
import { GroupProcess } from './nodeGroupProcess.js';

const law = 'Groups Keep Their Identity';
const ignore = (): void => {};
/** Returns a key that the group owns between two incidents. */
const keyOf = ({ group }: GroupProcess): string => (group === 'main' ? 'b' : 'a');
const addressing = (type: 'join' | 'locate', { group, address }: GroupProcess) => ({
  type,
  groups: { [group]: [address] },
});

/** Plays one run. Returns a description of what went wrong, if anything did. */
export async function playGroupCopies(seed: number): Promise<string | undefined> {
  const run = new CopyRun(seed);
  const violation = await run.run(() => run.play());
  return violation && `${violation} (${run.stages.join(', ')})`;
}

class CopyRun extends VirtualNode {
  readonly stages: string[] = [];
  readonly #processes: GroupProcess[] = [];
  /** The process that the operator uses, and that of the group that the incident strikes. */
  #near = this.#create('main');
  #far = this.#create('main/2');
  #values: Record<string, string | null> = { a: null, b: null };

  async play(): Promise<void> {
    const { dice } = this;
    for (const process of this.#pair) {
      await process.initialize();
      await process.start();
    }
    await this.#near.plan(addressing('join', this.#far));
    await this.#verify();
    const incidents = {
      copy: () => this.#copyCluster(),
      move: () => this.#moveGroup(),
      rollback: () => this.#rollBack(),
      replacement: () => this.#replaceServer(),
      loss: () => this.#loseGroup(),
    };
    const drawn = dice.subset(1, 2, ['copy', 'move', 'rollback']);
    for (const name of [...drawn, dice.pick(['replacement', 'loss'])]) {
      this.stages.push(name);
      if (dice.oneIn(2)) [this.#near, this.#far] = [this.#far, this.#near];
      await incidents[name]();
      await this.#verify(name === 'loss' ? [this.#near] : this.#pair);
    }
    for (const process of this.#processes) await process.stop();
    // The timeouts of administrative requests end meanwhile.
    await this.sleep(10_000);
  }

  get #pair(): readonly GroupProcess[] {
    return [this.#near, this.#far];
  }

  #create(group: string, id = 's1'): GroupProcess {
    this.#processes.push(new GroupProcess(this, group, this.#processes.length, id));
    return this.#processes.at(-1)!;
  }

  /** Stops a process, and starts a copy of its folder at another address. */
  async #copy(original: GroupProcess): Promise<GroupProcess> {
    const copy = this.#create(original.group);
    // After a relocation, a server takes up to 250 ms to record where it runs.
    await this.sleep(300);
    await original.stop();
    copy.disk.restoreImage(original.disk.image());
    await copy.start();
    return copy;
  }

  async #settle(process: GroupProcess): Promise<void> {
    const isSettled = async (): Promise<boolean> => {
      const { groups, isRecovering } = await process.report<ShardsReport>('SHARDS');
      const isMoving = groups.some((it) => it.slots !== it.slotsPlanned || it.leaving.length > 0);
      if (isMoving || isRecovering === true) return false;
      const { plan, problems, ids } = await process.report<CheckReport>('CHECK');
      return plan > 0 && problems.length === 0 && !Object.values(ids).includes(null);
    };
    await this.until(law, `${process.group} finds no problem`, isSettled, 250);
  }

  async #checkValues(process: GroupProcess, values = this.#values): Promise<void> {
    for (const [key, value] of Object.entries(values))
      this.checkEqual(law, `${key} at ${process.group}`, await process.call('GET', key), value);
  }

  /** Compares the keys with the model, and overwrites them. */
  async #verify(processes = this.#pair): Promise<void> {
    for (const process of processes) await this.#settle(process);
    for (const process of processes) await this.#checkValues(process);
    const value = String(this.clock.monotonicMs());
    await this.dice.pick(processes).call('MSET', 'a', value, 'b', value);
    this.#values = { a: value, b: value };
    await this.#checkValues(processes[0]!);
  }

  async #problem(process: GroupProcess, type: ShardsProblem['type']): Promise<ShardsProblem> {
    let problems: readonly ShardsProblem[] = [];
    const isReported = async (): Promise<boolean> => {
      ({ problems } = await process.report<CheckReport>('CHECK'));
      return problems.length === 1 && problems[0]!.type === type;
    };
    await this.until(law, `the check reports only ${type}`, isReported, 250);
    return problems[0]!;
  }

  /** A copy of both groups runs beside the original. The run continues with the copy. */
  async #copyCluster(): Promise<void> {
    const [originals, values] = [this.#pair, this.#values];
    const [near, far] = [await this.#copy(this.#near), await this.#copy(this.#far)];
    for (const process of originals) await process.start();
    for (const process of [near, far]) await this.#problem(process, 'displaced');
    await this.checkRejects(law, near.call('SET', keyOf(far), 'stray'), /may be a copy/u);
    await this.checkRejects(law, near.plan({ type: 'locate', groups: {} }), /name every other/u);
    await this.checkRejects(law, near.plan(addressing('locate', this.#far)), /also runs at/u);
    for (let count = this.dice.between(1, 2); count > 0; count--)
      await near.plan(addressing('locate', far));
    [this.#near, this.#far] = [near, far];
    await this.#verify();
    for (const process of originals) await this.#checkValues(process, values);
    for (const process of originals) await process.stop();
  }

  /** A group moves. Its old server comes back, and must not reach the other group. */
  async #moveGroup(): Promise<void> {
    const [near, old] = [this.#near, this.#far];
    this.#far = await this.#copy(old);
    await this.#problem(this.#far, 'displaced');
    await near.plan(addressing(this.dice.pick(['join', 'locate']), this.#far));
    await this.#verify();
    await old.start();
    await this.#problem(old, 'wrongGroup');
    await this.checkRejects(law, old.call('SET', keyOf(near), 'stray'), /another group/u);
    await old.stop();
  }

  async #moveKey(key: string, { group }: GroupProcess): Promise<void> {
    await this.#near.plan({ type: 'move', first: slotOfKey(key), last: slotOfKey(key), group });
    for (const process of this.#pair) await this.#settle(process);
  }

  /** A group forgets that it has received a slot, whose key is therefore lost. */
  async #rollBack(): Promise<void> {
    const [near, far] = [this.#near, this.#far];
    const [key, image] = [keyOf(near), far.disk.image()];
    await this.#moveKey(key, far);
    await far.stop();
    far.disk.restoreImage(image);
    await far.start();
    const { slots, repair } = await this.#problem(near, 'noOwner');
    this.checkEqual(law, 'the slots', slots, [{ first: slotOfKey(key), last: slotOfKey(key) }]);
    this.checkEqual(
      law,
      'the remedy',
      repair,
      `raftchart shards repair ${far.group} --accept-loss`,
    );
    await near.plan({ type: 'repair', groups: [far.group] });
    this.#values[key] = null;
    await this.#verify();
    await this.#moveKey(key, near);
  }

  /** After its restart, the other group finds a new server only if the plan lists it. */
  async #replaceServer(): Promise<void> {
    const [old, added] = [this.#far, this.#create(this.#far.group, 's2')];
    await added.initialize();
    await added.start();
    for (const change of [{ add: { s2: added.address } }, { remove: ['s1'] }]) {
      await old.call('RAFTCHART', 'CHANGE', JSON.stringify(change), old.group);
      await this.sleep(1_000);
    }
    for (const process of this.#pair) await process.stop();
    await this.#near.start();
    this.#far = added;
  }

  /** A group is lost, and a new one may run at its address. It can only be given up. */
  async #loseGroup(): Promise<void> {
    const [near, far, isReplaced] = [this.#near, this.#far, this.dice.oneIn(2)];
    const groups = [far.group];
    await this.checkRejects(law, near.plan({ type: 'lose', groups }), /responds/u);
    await far.stop();
    if (isReplaced) {
      await far.initialize();
      await far.start();
      await near.call('SET', keyOf(far), 'stray').catch(ignore);
      // Without a plan, only a first group serves keys.
      if (far.group === 'main') await this.#checkValues(far, { a: null, b: null });
    }
    await this.#problem(near, isReplaced ? 'wrongGroup' : 'unreachable');
    const requests = [
      addressing('locate', far),
      { type: 'rebalance' },
      { type: 'leave', groups },
      { type: 'repair', groups: [near.group] },
      { type: 'move', first: 0, last: 16_383, group: far.group },
    ];
    const [directory] = await Promise.all([
      near.report<GroupDirectory>('GROUPS'),
      ...requests.map((it) =>
        this.checkRejects(law, near.plan(it), /not answer|not this cluster/u),
      ),
    ]);
    const listed = directory.groups.flatMap(({ servers }) => servers.map((it) => it.address));
    this.checkEqual(law, 'the servers', listed.sort(), [near.address, far.address].sort());
    await near.plan({ type: 'lose', groups });
    this.#values[keyOf(far)] = null;
  }
}
