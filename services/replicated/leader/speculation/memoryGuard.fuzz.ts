/**
 * Beyond the reserve, random workflows and trees of children must end in bounded memory, beside
 * instances that never end. The loans must match a ledger.
 */
import { createMachine } from 'xstate';
import { thrownBy } from '../../../../properties/evidence/searches/components/checks.js';
import {
  interleave,
  sumOf,
  times,
  withLimits,
} from '../../../../properties/evidence/searches/components/draws.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { check, checkEqual } from '../../../../testSupport/runs/programChecks.js';
import { SpeculativeStore } from '../../log/results/speculativeStore.js';
import { type Instance } from '../../model/state/instance.js';
import { roughBytesOf } from '../../model/state/instanceBytes.js';
import { InstanceStore } from '../../model/state/instanceStore.js';
import { shardOfAddress } from '../../model/state/shardMapping.js';
import { headOf } from '../../model/state/stateText.js';
import { type LinkWait } from '../../model/systemCommand.js';
import { emptyStore, put } from '../../testSupport/stores.fixture.js';
import { MemoryGuard } from './memoryGuard.js';
import { MemoryLoans } from './memoryLoans.js';

export const limitBytes = 40_000;
const endings = { m: { type: 'final' }, endless: {} } as const;
const machines = new Map(
  Object.entries(endings).map(([name, end]) => [
    name,
    { chart: { machine: createMachine({ initial: 'a', states: { a: {}, end } }) } },
  ]),
);

/** A group whose instances, as they are at `fill`, take a given amount of memory. */
export class Group {
  readonly store: InstanceStore = emptyStore();
  readonly guard = new MemoryGuard({
    getStore: () => this.store,
    getMemory: () => ({
      usedBytes: this.usedBytes,
      leastFreeBytes: limitBytes - this.usedBytes,
      groupCountMax: 1,
    }),
    onWait: () => this.waitCount++,
  });
  waitCount = 0;
  /** What the workload has added past the guard, in place of removed instances. */
  refilledBytes = 0;
  #otherBytes = 0;

  get usedBytes(): number {
    return this.#otherBytes + this.store.heldBytes;
  }

  fill(usedBytes: number): void {
    this.#otherBytes = usedBytes - this.store.heldBytes;
  }

  admits(
    base: object,
    next: { text: string; emitted?: object[] },
    source: object = {},
    hasId = false,
  ): boolean {
    const draft: any = { emitted: [], ...base, ...next, state: headOf(next.text) };
    const [store, code] = [
      new SpeculativeStore(this.store),
      { versionCode: (): any => ({ machines }) },
    ];
    const error = thrownBy(() =>
      this.guard.assertFits(
        draft,
        base as Instance,
        {
          store,
          code,
          isFromClient: false,
          ...source,
        },
        hasId,
      ),
    );
    if (error && Reflect.get(error, 'reason') !== 'overloaded') throw error;
    return error === undefined;
  }
}

interface Workflow {
  readonly address: string;
  /** The states that are left. It enters the last one only after its children have gone. */
  readonly path: string[];
  readonly children: readonly string[];
}

function playWorkflows(dice: Dice): void {
  const [groups, clock] = [dice.list(1, 2, () => new Group()), new ManualClock()];
  const groupOf = (address: string): Group => groups[shardOfAddress(address) % groups.length]!;
  const [bytes, path, hasTrees] = [
    dice.pick([100, 500, 3_000]),
    dice.list(2, 4, () => dice.pick(['a', 'b'])),
    dice.oneIn(2),
  ];
  const flows = times(
    dice.between(3, 20),
    (n): Workflow => ({
      address: `m/${n}`,
      path: [...path],
      children: hasTrees && n < 4 ? [`m/${2 * n + 2}`, `m/${2 * n + 3}`] : [],
    }),
  );
  const childrenOf = ({ children }: Workflow): string[] =>
    children.filter((child) => flows.some((it) => it.address === child));
  const textOf = (flow: Workflow, value: string, context: string): string =>
    JSON.stringify({
      status: 'active',
      value,
      context,
      actors: flow.children.map((address) => ({ link: { address } })),
    });
  const idlers = dice.list(
    0,
    8,
    (n): Workflow => ({ address: `endless/${n}`, path: ['a', 'a'], children: [] }),
  );
  for (const flow of [...flows, ...idlers])
    put(groupOf(flow.address).store, flow.address, { text: textOf(flow, 'a', '') });
  const share = dice.pick([1.26, 1.45, 3]);
  for (const [n, group] of groups.entries()) {
    group.store.setServed((shard) => shard % groups.length === n);
    group.guard.lead(
      clock,
      (wait: LinkWait) => dice.oneIn(4) || groupOf(wait.to).guard.onLinkWait(wait),
    );
    group.fill(share * limitBytes);
  }
  const advance = (flow: Workflow): void => {
    const [group, [value]] = [groupOf(flow.address), flow.path];
    const base = group.store.get(flow.address)!;
    if (value === undefined && flows.includes(flow)) {
      group.store.remove(base);
      flows.splice(flows.indexOf(flow), 1);
      // New instances take the memory that this one had at the start.
      const startBytes = roughBytesOf(base) - path.length * bytes;
      group.refilledBytes += startBytes;
      return group.fill(group.usedBytes + startBytes);
    }
    if (value === undefined || (flow.path.length === 1 && childrenOf(flow).length > 0)) return;
    const text = textOf(flow, value, JSON.parse(base.text).context + 'x'.repeat(bytes));
    if (group.admits(base, { text }))
      put(group.store, flow.address, { text, value: flow.path.shift() });
    group.guard.reconcile();
    const accountCount = new Set(path.map((to, n) => `${path[n - 1] ?? 'a'}${to}`)).size;
    // The guard may lend again what a removed instance has freed.
    const lentMax = (share + 1 / 16) * limitBytes + group.refilledBytes;
    const bytesMax = Math.max(1.5 * limitBytes, lentMax) + (accountCount * path.length + 2) * bytes;
    check(
      hasTrees || group.usedBytes <= bytesMax,
      'accepted work exceeds the reserve',
      group.usedBytes,
    );
  };
  for (let round = 0; flows.length > 0; round++) {
    check(round < 500, 'workflows never end', flows);
    for (const flow of [
      ...(round < 4 ? idlers : []),
      ...dice.subset(flows.length, flows.length, flows),
    ])
      if (!dice.oneIn(5)) advance(flow);
    clock.advance(700);
  }
  for (const group of groups) {
    if (dice.oneIn(2)) group.guard.reset();
    else group.fill(0);
  }
  clock.advance(20_000);
  checkEqual('the timers after a shortage', clock.timers, 0);
}

/** Loans add up to the growth and the messages of their instances, until those are gone. */
function playLoans(dice: Dice): void {
  const [store, loans, debts] = [emptyStore(), new MemoryLoans(), new Map<string, number>()];
  const addresses = times(5, (n) => put(store, `m/${n}`).address);
  store.onChange = (address) => loans.settle(address, store);
  const owe = (address: string, bytes: number): unknown =>
    debts.set(address, (debts.get(address) ?? 0) + bytes);
  const grow = (address = dice.pick(addresses)): void => {
    const [bytes, sentBytes, stored] = [
      dice.between(1, 60),
      dice.pick([0, 20]),
      store.get(address)!,
    ];
    const [text, freeBytes] = [stored.text + ' '.repeat(bytes), dice.pick([0, 100, 300])];
    // The outcome of an activity asks for no loan.
    const isOutcome = debts.has(address) && dice.oneIn(4);
    const isDue =
      loans.isFirstFinisher(address) ||
      loans.findBlockers(store).length === 0 ||
      loans.netBytes + bytes + sentBytes < freeBytes / 2;
    if (isOutcome) loans.onSent(address, sentBytes);
    else if (
      !loans.admitStep(
        { work: dice.between(0, 1), address, store, freeBytes },
        { ...stored, text },
        sentBytes,
      )
    )
      return check(!isDue, 'a loan is refused without need');
    loans.settle(address, store);
    checkEqual(
      'the loans before a commit',
      loans.netBytes,
      sumOf(debts.values(), Number) + sentBytes + (isOutcome ? 0 : bytes),
    );
    check(
      isOutcome || freeBytes > 0 || loans.isFirstFinisher(address),
      'memory is lent that is not free',
    );
    put(store, address, { text });
    owe(address, bytes + sentBytes);
  };
  const end = (address = dice.pick(addresses)): void => {
    const [isFirst, { netBytes }] = [loans.isFirstFinisher(address), loans];
    loans.onLargeOutput(address, 'm/p');
    store.outbox.add({ from: address, to: 'm/p', event: '', link: { kind: 'outcome', id: '' } }, 0);
    store.remove(store.get(address)!);
    checkEqual(
      'a loan whose output waits',
      [loans.findBlockers(store).some((it) => it.parent), loans.netBytes],
      [isFirst, netBytes],
    );
    store.outbox.drop(() => true);
    check(
      loans.findBlockers(store).every((it) => it.address !== address),
      'a removed instance blocks others',
    );
    check(loans.netBytes <= netBytes - (debts.get(address) ?? 0), 'a loan is not repaid');
    // A new instance takes the memory that this one had at the start.
    put(store, address);
    debts.delete(address);
    loans.netBytes = sumOf(debts.values(), Number);
  };
  interleave(dice, 40, [grow, grow, end], () =>
    checkEqual('the sum of the loans', loans.netBytes, sumOf(debts.values(), Number)),
  );
}

export function playMemory(dice: Dice): void {
  const play = dice.pick([playWorkflows, playLoans]);
  withLimits({ finishersMax: dice.between(1, 3) }, () => play(dice));
}
