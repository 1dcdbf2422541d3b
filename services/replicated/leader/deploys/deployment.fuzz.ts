/**
 * Restarts the servers of a group with old and new code in any order, while leaders change, members
 * fall silent, and instances start or stop fitting.
 *
 * A model of the documented rules predicts the active code, each server's readiness, the failed
 * instances, and whether the deploy is reported as complete.
 */

import { type AnyStateMachine, createMachine } from 'xstate';
import {
  burn,
  SimulatedInterrupter,
} from '../../../../testSupport/actorProbes/simulatedInterrupter.js';
import { type Dice } from '../../../../testSupport/runs/dice.js';
import { check, checkEqual } from '../../../../testSupport/runs/programChecks.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import { type ActorConnection } from '../../client/followChanges.js';
import { toStored } from '../../model/state/commandCodec.js';
import { interrupterOption, type Replicated, replicate } from '../../replicate.js';
import { type Migrate } from '../../step/machineVersions.js';
import { InstantGroup } from '../../testSupport/instantGroup.fixture.js';

interface Setting {
  /** `edit` keeps the version. The last two have the option `before`. */
  readonly mode: 'edit' | 'version' | 'manual' | 'automatic';
  /** Why the new code cannot take over an instance in the state `odd`. */
  readonly obstacle: 'state' | 'error' | 'timeout' | 'memory';
}

interface ServerModel {
  readonly isNew: boolean;
  hasPassed?: boolean;
  isSuperseded?: boolean;
}

function codesOf({ mode, obstacle }: Setting): readonly [Replicated<any>, Replicated<any>] {
  const chartOf = (states: object): AnyStateMachine =>
    createMachine({ context: { migrations: 0 }, initial: 'even', states } as never);
  const common = { [interrupterOption]: () => new SimulatedInterrupter(), history: false } as const;
  const m = chartOf({ even: { on: { flip: 'odd' } }, odd: { on: { flip: 'even' } } });
  const before = replicate({ m, retired: chartOf({ even: { type: 'final' } }) }, common);
  const migrate: Migrate = (old) => {
    const isOdd = old.value === 'odd';
    if (isOdd && obstacle === 'error') throw new Error('it is odd');
    burn(isOdd && obstacle === 'timeout' ? Infinity : 1);
    const padding = 'x'.repeat(isOdd && obstacle === 'memory' ? 200_000 : 0);
    return { ...old, context: { migrations: old.context.migrations + 1, padding } };
  };
  const version = { version: 2, migrate };
  const options = {
    edit: {},
    version,
    manual: { ...version, before },
    automatic: { ...version, before, autoUpgrade: true },
  };
  const edited = chartOf({ even: {}, ...(obstacle !== 'state' && { odd: {} }) });
  return [before, replicate({ m: edited }, { ...common, ...options[mode] })];
}

class RollingDeploy {
  readonly #dice: Dice;
  readonly #setting: Setting;
  readonly #codes: ReturnType<typeof codesOf>;
  readonly #group: InstantGroup;
  readonly #servers = new Map<string, ServerModel>();
  readonly #oddKeys = new Set<string>();
  #isNewActive = false;

  constructor(dice: Dice) {
    const mode = dice.pick(['edit', 'version', 'version', 'manual', 'automatic']);
    const obstacle = mode === 'edit' ? 'state' : dice.pick(['state', 'error', 'timeout', 'memory']);
    [this.#dice, this.#setting] = [dice, { mode, obstacle }];
    this.#codes = codesOf(this.#setting);
    const group = (this.#group = new InstantGroup(this.#codes[0], dice.between(1, 4)));
    const [limit, used] = [
      { bytes: 100_000, heapBytes: 100_000 },
      { bytes: 9_000, heapBytes: 9_000 },
    ];
    const memory = {
      usedBytes: 9_000,
      groupCountMax: 1,
      leastFreeBytes: 91_000,
      own: { limit, used, groupCount: 1 },
    };
    for (const [id, { instances }] of group.members) {
      this.#servers.set(id, { isNew: false });
      if (obstacle === 'memory') instances.memory = memory;
    }
    const count = obstacle !== 'memory' && dice.oneIn(40) ? 300 : 3;
    for (let n = 0; n < count; n++)
      group.append({ machine: 'm', key: `${n}`, event: { type: 'none' } });
    group.append(toStored({ kind: 'send', machine: 'retired', key: 'k', events: [], start: {} }));
    group.clock.advance(0);
    for (const key of dice.subset(0, 2, ['0', '1'])) this.#flip(key);
  }

  get #hasBefore(): boolean {
    return ['manual', 'automatic'].includes(this.#setting.mode);
  }

  get #leader(): ServerModel {
    return this.#servers.get(this.#group.leaderId)!;
  }

  get #responding(): ServerModel[] {
    return [...this.#servers].flatMap(([id, it]) =>
      this.#group.members.get(id)!.isSilent ? [] : it,
    );
  }

  #hasCode({ isNew }: ServerModel): boolean {
    return isNew === this.#isNewActive || (isNew && this.#hasBefore);
  }

  #fits({ isNew }: ServerModel): boolean {
    return isNew ? this.#oddKeys.size === 0 : this.#setting.mode === 'edit';
  }

  #flip(key: string): void {
    this.#group.send(key, 'flip');
    if (!this.#oddKeys.delete(key)) this.#oddKeys.add(key);
  }

  #switch(): void {
    const holders = [...this.#servers.values()].filter((it) => this.#hasCode(it));
    this.#isNewActive = !this.#isNewActive;
    for (const server of holders) server.isSuperseded ||= !this.#hasBefore;
    for (const server of this.#servers.values()) server.hasPassed = false;
  }

  async step(): Promise<void> {
    const [dice, group, { mode, obstacle }] = [this.#dice, this.#group, this.#setting];
    const [id, member] = dice.pick([...group.members]);
    const action = dice.pick([
      'restart',
      'restart',
      'restart',
      'elect',
      'mute',
      'change',
      'change',
    ]);
    const mayChange = !this.#isNewActive && this.#hasCode(this.#leader) && obstacle !== 'memory';
    if (action === 'restart') {
      const isNew = dice.oneIn(6) === (this.#isNewActive && mode === 'edit');
      this.#servers.set(id, { isNew });
      group.restart(this.#codes[Number(isNew)]!, id);
    } else if (action === 'elect' && !member.isSilent) group.elect(id);
    else if (action === 'mute' && id !== group.leaderId) member.isSilent = !member.isSilent;
    else if (action === 'change' && mayChange) {
      const key = dice.pick(['0', ...this.#oddKeys]);
      if ((obstacle === 'timeout' || dice.oneIn(2)) && this.#oddKeys.delete(key))
        group.append(toStored({ kind: 'forget', machine: 'm', key }));
      else if (obstacle !== 'timeout') this.#flip(key);
    }
    if (mode === 'manual' && this.#leader.isNew && !this.#isNewActive && dice.oneIn(2))
      await this.#upgrade();
    const isPending = this.#predict();
    group.clock.advance(isPending && mode === 'automatic' ? 32_000 : 1_300);
    this.#compare();
    if (dice.oneIn(3)) await this.#compareProgress();
  }

  /** An instance may stop fitting between the check and the switch. */
  async #upgrade(): Promise<void> {
    const { clock, connection } = this.#group;
    let isRacing = ['state', 'error'].includes(this.#setting.obstacle) && this.#dice.oneIn(3);
    const execute: ActorConnection['execute'] = (command, options) => {
      if (isRacing) this.#flip('0');
      isRacing = false;
      return connection.execute(command, options);
    };
    await clock.pass();
    const error = await clock.errorOf(this.#codes[1].upgrade({ ...connection, execute }));
    checkEqual(
      'the refusal of upgrade()',
      error?.reason,
      this.#oddKeys.size > 0 ? 'unfit' : undefined,
    );
    if (error === undefined) this.#switch();
  }

  /** Applies the rules to the model. Returns whether the group switches. */
  #predict(): boolean {
    const [leader, members, { mode }] = [this.#leader, this.#responding, this.#setting];
    for (const it of this.#servers.values())
      it.hasPassed ||= !this.#hasCode(it) && this.#fits(it) && (!it.isSuperseded || it === leader);
    const alike = members.filter(({ isNew }) => isNew === leader.isNew);
    const isMajority = ({ length }: ServerModel[]): boolean => 2 * length > this.#servers.size;
    const isForced =
      alike.length === members.length && isMajority(members) && alike.some((it) => it.hasPassed);
    const switches = this.#hasCode(leader)
      ? mode === 'automatic' &&
        !this.#isNewActive &&
        alike.length === this.#servers.size &&
        this.#fits(leader)
      : (isMajority(alike) && this.#fits(leader)) || isForced;
    if (switches) {
      this.#switch();
      this.#predict();
    }
    return switches;
  }

  #compare(): void {
    const [{ store, members, instances }, isNew] = [this.#group, this.#isNewActive];
    const what = JSON.stringify([this.#setting, [...this.#servers], [...this.#oddKeys]]);
    checkEqual(
      `${what}: whether the new code is active`,
      !store.charts!.machines.has('retired'),
      isNew,
    );
    check(
      this.#hasCode(this.#leader) || !this.#responding.some((it) => this.#hasCode(it)),
      'the leader does not hand over to the active code',
    );
    for (const [id, server] of this.#servers) {
      const { notReady } = members.get(id)!.instances.stateReports.versions(0);
      const isReady = this.#hasCode(server) || server.isSuperseded === true || this.#fits(server);
      checkEqual(`${what}: the readiness of ${id}`, notReady === undefined, isReady);
      checkEqual(`the digest of ${id}`, members.get(id)!.instances.digest(), instances.digest());
    }
    for (const { address, text, failure } of store.table.instances()) {
      check(!isNew || address.startsWith('m/'), 'a final instance of a removed machine stays');
      checkEqual(
        `whether ${address} has failed`,
        failure !== undefined,
        isNew && this.#oddKeys.has(address.slice(2)),
      );
      checkEqual(
        `the migrations of ${address}`,
        JSON.parse(text).context.migrations,
        failure ? 0 : store.machinesVersion - 1,
      );
    }
    checkEqual('the version that awaits adaptation', store.upgradedFrom, 0);
    if (!this.#hasBefore || !this.#leader.isNew) return;
    const needsBefore = [...members.values()].some(
      (it) => it.isSilent || it.instances.stateReports.snapshotNeed(it.snapshotIndex) === 'due',
    );
    const { canRemoveBefore } = instances.stateReports.versions(
      members.get(this.#group.leaderId)!.snapshotIndex,
    );
    checkEqual(`${what}: canRemoveBefore`, canRemoveBefore, isNew && !needsBefore);
  }

  async #compareProgress(): Promise<void> {
    const { clock, connection, store } = this.#group;
    const { isComplete, groups } = await clock.finish(actorAdmin(connection).deploy!());
    const [total, failedCount] = [store.instanceCount, store.failed.size];
    const activeCount = this.#responding.filter(({ isNew }) => isNew === this.#isNewActive).length;
    checkEqual('isComplete', isComplete, activeCount === this.#servers.size && failedCount === 0);
    checkEqual('the progress', groups[0]!.instances, { total, migrated: total - failedCount });
    checkEqual(
      'the servers with the active code',
      groups[0]!.processes.filter(({ code }) => code === 'active').length,
      activeCount,
    );
  }
}

export async function playRollingDeploys(dice: Dice): Promise<void> {
  const deploy = new RollingDeploy(dice);
  for (let count = dice.between(6, 16); count > 0; count--) await deploy.step();
}
