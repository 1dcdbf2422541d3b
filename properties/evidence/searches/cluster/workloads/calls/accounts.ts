/**
 * A model-based test of calls, messages, repairs and queries; see `accountModel.ts`. In each round,
 * either several instances get a call or a repair in one tick, or one operation causes messages.
 * Then the cluster must agree with the model.
 */

import { createActor } from 'xstate';
import type { RaftError } from '../../../../../../actors/raftError.js';
import {
  type ActorAdmin,
  type AdminFilter,
  instanceConditions,
  type RepairOperation,
} from '../../../../../../services/platform/operations/admin/actorAdmin.js';
import { actorAdmin } from '../../../../../../services/replicated/admin/createActorAdmin.js';
import { type Replicated, replicate } from '../../../../../../services/replicated/replicate.js';
import type { Dice } from '../../../../../../testSupport/runs/dice.js';
import {
  check,
  checkEqual,
  outcomeOf,
  patient,
} from '../../../../../../testSupport/runs/programChecks.js';
import { groupNames } from '../../hostCluster.js';
import { postponed, refused, until, type Workload, type World } from '../../world.js';
import {
  type Account,
  type AccountEvent,
  AccountModel,
  conditionOf,
  createAccount,
  type Verdict,
} from './accountModel.js';

const laws = {
  ids: 'Repeated Ids Get the First Outcome',
  messages: 'Rejected Messages Return',
  repairs: 'Repairs Match the Model',
  queries: 'Queries Match the Model',
  errors: 'Errors Keep Their Meaning',
  histories: 'Histories Record Each Step',
};

/** The invariant that a wrong state after an operation violates, if it is not the general one. */
const lawsByOperation: Readonly<Record<string, string>> = {
  tell: laws.messages,
  retry: laws.messages,
  forget: laws.messages,
  resume: 'Paused Instances Keep Their Messages',
};

const machine = 'account';
const keys = ['a', 'a/1', 'ab', 'b"\\', 'é😀'];
/** An index stores only the start of a long value. */
const owners = ['ann', 'anna', `${'x'.repeat(128)}1`, `${'x'.repeat(128)}2`];
const outcomes: Readonly<Record<Verdict, string>> = {
  handled: 'applied',
  ignored: 'applied',
  unhandled: postponed,
  idReused: refused,
  threw: refused,
  final: refused,
  failed: postponed,
  paused: postponed,
};

/** Texts of a machine's errors that resemble those of the library. */
const misleadingTexts = [
  'sold out; try again later',
  'MOVED 2 boxes',
  'there is no such duty: cooking',
  'the sale is final: it accepts no more events',
  'the film is paused: resume it first',
];

const localOperations = ['execute', 'burst', 'burst', 'start', 'send', 'pause'] as const;
const soleOperations = [
  'tell',
  'tell',
  'break',
  'resume',
  'resume',
  'retry',
  'forget',
  'bulk',
  'bulk',
] as const;
const queries = ['list', 'count', 'machines', 'describe', 'history'] as const;

function drawFilter(dice: Dice): AdminFilter & { readonly machine: string } {
  const fields = dice.subset(1, 2, [
    ['owner', dice.pick(owners)],
    ['tier.level', dice.pick([0, 1, '0'])],
  ]);
  const criteria = dice.subset(0, 2, [
    ['prefix', dice.pick(['a', 'a/', 'é'])],
    ['state', dice.pick(['open', 'open.low', 'open.high', 'closed'])],
    ['status', dice.pick(['active', 'active', 'done', 'error'])],
    ['context', Object.fromEntries(fields)],
  ]);
  return { machine, ...Object.fromEntries(criteria) };
}

type Operation = (typeof localOperations | typeof soleOperations)[number] | 'close';

/** Draws the operations of a few rounds. Without `target`, the test picks the instances. */
function drawEpisode(dice: Dice): { operations: Operation[]; target?: string; to?: string }[] {
  if (dice.oneIn(6)) return [{ operations: keys.map(() => 'execute') }];
  if (dice.oneIn(3)) return [{ operations: dice.list(2, 5, () => dice.pick(localOperations)) }];
  if (!dice.oneIn(4)) return [{ operations: [dice.pick(soleOperations)] }];
  // Messages wait for a paused receiver, and something happens to their sender before they return.
  const [from, to] = dice.subset(2, 2, keys) as [string, string];
  const steps: [string, Operation[]][] = [
    [to, ['execute']],
    [to, ['pause']],
    [from, ['tell']],
    [from, ['break', 'break', 'close', 'forget', 'pause']],
    [to, ['resume', 'forget']],
    [from, ['retry', 'retry', 'resume', 'forget', 'forget']],
  ];
  return steps.map(([target, choices]) => ({ operations: [dice.pick(choices)], target, to }));
}

export function drawAccountPlan(dice: Dice) {
  return {
    indexes: dice.subset(0, 2, ['owner', 'tier.level']),
    history: !dice.oneIn(6) && { entries: dice.pick([1, 3, 20]), payloads: !dice.oneIn(3) },
    storedAs: dice.pick([undefined, 'wallet']),
    hasInput: dice.oneIn(2),
    /** Whether the client is that of `connect`, which lacks the code of the machines. */
    isChartless: dice.oneIn(3),
    rounds: dice
      .list(11, 14, () => drawEpisode(dice))
      .flat()
      .map((round) => ({
        ...round,
        query: dice.pick(queries),
        filter: drawFilter(dice),
        limit: dice.pick([1, 2, 100]),
        id: dice.pick([undefined, undefined, 'x', 'y']),
        dryRun: round.target === undefined && dice.oneIn(4),
      })),
  };
}

type Plan = ReturnType<typeof drawAccountPlan>;
type Round = Plan['rounds'][number];

interface Client {
  actor(name: string, key: string): ReturnType<Replicated<any>['actor']>;
  list(options: object): ReturnType<Replicated<any>['list']>;
  count(options: object): ReturnType<Replicated<any>['count']>;
}

const stateOf = (value: any): string => (typeof value === 'string' ? value : `open.${value.open}`);
const viewOf = (it: any) => it && [it.status, it.state ?? stateOf(it.value), it.context];

function tally(names: readonly string[], zeros: readonly string[] = []): Record<string, number> {
  return Object.fromEntries(
    [...zeros, ...names].map((name) => [name, names.filter((it) => it === name).length]),
  );
}

function countsOf(accounts: readonly Account[]) {
  return {
    total: accounts.length,
    byState: tally(accounts.flatMap(({ state }) => (state === 'closed' ? state : ['open', state]))),
    byStatus: tally(
      accounts.map(({ status }) => status),
      ['active', 'done', 'error'],
    ),
  };
}

async function allPages<T>(
  limit: number,
  read: (page: {
    limit: number;
    cursor?: string;
  }) => Promise<{ instances: readonly T[]; cursor?: string | undefined }>,
): Promise<T[]> {
  let [items, cursor]: [T[], string?] = [[]];
  do {
    const page = await read({ limit, ...(cursor && { cursor }) });
    check(page.instances.length <= limit, 'a page exceeds its limit', limit);
    [items, cursor] = [items.concat(page.instances), page.cursor];
  } while (cursor !== undefined && items.length <= keys.length);
  return items;
}

class AccountTest {
  readonly #world: World;
  readonly #plan: Plan;
  readonly #model: AccountModel;
  readonly #client: Client;
  readonly #admin: ActorAdmin;
  #serial = 0;

  constructor(world: World, plan: Plan, model: AccountModel, client: Client) {
    [this.#world, this.#plan, this.#model, this.#client] = [world, plan, model, client];
    this.#admin = actorAdmin(world.connection);
  }

  async play(round: Round): Promise<void> {
    const [{ dice, cluster }, model] = [this.#world, this.#model];
    const targets = dice.subset(keys.length, keys.length, keys);
    const lastStepOf = (key: string) => model.accounts.get(key)?.history.at(-1);
    const lastSteps = keys.map(lastStepOf);
    await Promise.all(
      round.operations.map((it, n) => this.#perform(it, round.target ?? targets[n]!, round)),
    );
    model.settle();
    const isOwn = (address: string) => address.startsWith(`${this.#plan.storedAs ?? machine}/`);
    const isQuiet = async () => {
      // After this read, the latest leaders have all earlier steps.
      await this.#client.count({ machine });
      const messages = cluster.groups.flatMap((group) => cluster.storeOf(group).outbox.messages());
      return (
        cluster.unfinishedMove === undefined &&
        !cluster.instances.some(
          (it) => isOwn(it.address) && it.timers.some(({ event }) => event),
        ) &&
        messages.every(({ to, isParked }) => isParked || !isOwn(to))
      );
    };
    await until(this.#world, isQuiet, 'all messages are delivered');
    const instances = await allPages(round.limit + 1, (page) =>
      this.#client.list({ machine, ...page }),
    );
    checkEqual('the number of instances', instances.length, model.accounts.size, laws.queries);
    checkEqual(
      `the state after ${round.operations.join()}`,
      instances.map(({ key, snapshot }) => [key, viewOf(snapshot)]),
      model.select({}).map((account) => [account.key, viewOf(account)]),
      lawsByOperation[round.operations[0]!],
    );
    const changed = keys.filter((key, n) => lastStepOf(key) !== lastSteps[n]);
    await Promise.all(changed.map((key) => this.#checkHistory(key)));
    await this.#query(round, round.target ?? targets[0]!);
  }

  /** Most calls with a used id repeat its event. */
  #drawEventFor(key: string, id: string | undefined): AccountEvent {
    const first = this.#model.receiptOf(key, id, false)?.event;
    return first === undefined || this.#world.dice.oneIn(3) ? this.#drawEvent() : first;
  }

  #drawEvent(): AccountEvent {
    const { dice } = this.#world;
    const type = dice.oneIn(16) ? 'close' : dice.pick(['set', 'set', 'flip', 'throw', 'unknown']);
    return { type, serial: ++this.#serial, owner: dice.pick(owners), level: dice.between(0, 1) };
  }

  async #perform(operation: Operation, key: string, round: Round): Promise<void> {
    const [{ dice }, model] = [this.#world, this.#model];
    const preferring = (isWanted: (other: string) => boolean) =>
      round.target ?? ((!dice.oneIn(4) && keys.find(isWanted)) || dice.pick(keys));
    switch (operation) {
      case 'execute':
        return this.#execute(key, this.#drawEventFor(key, round.id), round.id);
      case 'close':
        return this.#execute(key, { type: 'close' });
      case 'burst':
        return this.#sendBurst(key);
      case 'start':
        return this.#start(key);
      case 'break': {
        model.isFixed = false;
        const held = model.select({}).flatMap(({ inbox = [] }) => inbox);
        return this.#execute(
          preferring((it) => held.some(({ from }) => from === it)),
          { type: 'break' },
        );
      }
      case 'tell':
        return this.#execute(key, {
          type: dice.pick(['tell', 'delegate']),
          to: round.to ?? preferring((it) => model.canRepair('resume', it)),
          messages: dice.list(1, 3, () => this.#drawEvent()),
        });
      case 'bulk':
        await this.#repairAll('forget', { ...round, dryRun: true });
        return this.#repairAll(dice.pick(['send', 'send', 'pause', 'retry']), round);
      case 'send':
      case 'pause':
        return this.#repair(operation, key, round);
      default:
        model.isFixed = !dice.oneIn(4);
        return this.#repair(
          operation,
          preferring((it) => model.canRepair(operation, it) && !model.canRepair('pause', it)),
          round,
        );
    }
  }

  async #execute(key: string, drawn: AccountEvent, id?: string): Promise<void> {
    const text = misleadingTexts[(drawn['serial'] ?? 0) % misleadingTexts.length];
    const event = drawn.type === 'throw' ? { ...drawn, text } : drawn;
    const [model, isStrict] = [this.#model, !this.#world.dice.oneIn(3)];
    const law = model.receiptOf(key, id, isStrict) && laws.ids;
    const verdict = model.execute(key, event, id, isStrict);
    const options = isStrict ? { id } : { id, rejectUnhandled: false };
    const call = this.#client.actor(machine, key).execute(event, options);
    const error: RaftError | undefined = await call.then(
      () => undefined,
      (it) => it,
    );
    if (error?.code === 'RAFT_APPLY_THREW' && outcomes[verdict] !== 'applied') {
      const reason = verdict === 'final' ? 'ended' : verdict;
      const origin = verdict === 'threw' ? 'machine' : 'library';
      checkEqual('the reason', [error.origin, error.reason], [origin, reason], law ?? laws.errors);
      const { name: errorName, message, serial } = Object(error.cause);
      if (verdict === 'threw' && law === undefined)
        checkEqual(
          'the cause',
          [errorName, message, serial],
          ['Refused', text, drawn['serial']],
          laws.errors,
        );
    }
    checkEqual(`${event.type} (${verdict})`, await outcomeOf(call), outcomes[verdict], law);
    if (outcomes[verdict] !== 'applied') return;
    const { index, handled, snapshot } = await call;
    checkEqual('handled', handled, verdict === 'handled', law);
    const receipt = model.receiptOf(key, id, false);
    if (receipt !== undefined) checkEqual('the index', index, (receipt.index ??= index), law);
    checkEqual('the result', viewOf(snapshot), viewOf(model.accounts.get(key)), law);
  }

  /** An actor sends events in one tick. The last one throws, so its rejection marks the end. */
  async #sendBurst(key: string): Promise<void> {
    const [{ cluster, dice, hasFaults }, model] = [this.#world, this.#model];
    // A server that lags may show the end of an earlier instance, which would end the actor.
    const mayLag = hasFaults || cluster.processesOf(groupNames[0]).length > 1;
    if (mayLag || (model.accounts.get(key)?.status ?? 'active') !== 'active') return;
    const input = dice.pick([undefined, { owner: dice.pick(owners) }]);
    const events = [...dice.list(1, 5, () => this.#drawEvent()), { type: 'throw' }];
    if (dice.oneIn(3)) events[0] = { type: 'close' };
    if (input !== undefined) model.start(key, input.owner);
    const expected = events.filter(
      (event) => outcomes[model.execute(key, event, undefined, false)] !== 'applied',
    );
    const actor = createActor(this.#client.actor(machine, key), { input }).start();
    const rejected: unknown[] = [];
    actor.on('@rejected', ({ event }: any) => rejected.push(event));
    for (const event of events) actor.send(event);
    await until(this.#world, () => rejected.includes(events.at(-1)), 'an actor emits @rejected');
    actor.stop();
    checkEqual('the rejected events', rejected, expected);
  }

  async #start(key: string): Promise<void> {
    const { dice } = this.#world;
    const input = dice.pick([undefined, { owner: dice.pick(owners) }]);
    const created = dice.oneIn(2)
      ? (await this.#client.actor(machine, key).start({ input })).created
      : (await this.#admin.start({ machine, key, input })).instances[0]!.outcome === 'done';
    checkEqual('whether start creates', created, this.#model.start(key, input?.owner));
  }

  async #repair(operation: RepairOperation, key: string, { id, dryRun }: Round): Promise<void> {
    const model = this.#model;
    const fields = operation === 'send' ? { event: this.#drawEventFor(key, id), id } : undefined;
    const planned = model.canRepair(operation, key) ? 'planned' : 'skipped';
    const expected = dryRun ? planned : model.repair(operation, key, fields?.event, fields?.id);
    if (!dryRun && (operation === 'retry' || operation === 'forget') && this.#world.dice.oneIn(2)) {
      const outcome = await outcomeOf(this.#client.actor(machine, key)[operation]());
      return checkEqual(
        operation,
        outcome === 'applied',
        operation === 'forget' || expected === 'done',
        laws.repairs,
      );
    }
    const { instances } = await this.#admin[operation]({ machine, key, dryRun, ...fields! });
    checkEqual(
      operation,
      instances.map((it) => [it.machine, it.key, it.outcome]),
      [[machine, key, expected]],
      laws.repairs,
    );
  }

  async #repairAll(operation: RepairOperation, { filter: where, limit, id, dryRun }: Round) {
    const model = this.#model;
    const fields =
      operation === 'send' ? { event: this.#drawEventFor(keys[0]!, id), id } : undefined;
    const expected = model
      .select(where)
      .filter(({ key }) => model.canRepair(operation, key))
      .map(({ key }) => [
        key,
        dryRun ? 'planned' : model.repair(operation, key, fields?.event, fields?.id),
      ]);
    const actual = await allPages(limit, (page) =>
      this.#admin[operation]({ where, dryRun, ...page, ...fields! }),
    );
    checkEqual(
      `a bulk ${operation}`,
      actual.map(({ key, outcome }) => [key, outcome]),
      expected,
      laws.repairs,
    );
  }

  async #query({ query, filter, limit }: Round, key: string): Promise<void> {
    const [model, admin, client] = [this.#model, this.#admin, this.#client];
    const [all, selected, account] = [
      model.select({}),
      model.select(filter),
      model.accounts.get(key),
    ];
    const compare = (actual: unknown, expected: unknown) =>
      checkEqual(`${query} of ${key} or ${JSON.stringify(filter)}`, actual, expected, laws.queries);
    const keysOf = (items: readonly { readonly key: string }[]) => items.map((it) => it.key);
    switch (query) {
      case 'list':
        compare(
          keysOf(await allPages(limit, (page) => client.list({ ...filter, ...page }))),
          keysOf(selected),
        );
        return compare(
          keysOf(await allPages(limit, (page) => admin.list({ ...filter, ...page }))),
          instanceConditions.flatMap((condition) => keysOf(model.select({ ...filter, condition }))),
        );
      case 'count':
        return compare(await client.count(filter), {
          ...countsOf(selected),
          byMachine: tally(selected.map(() => machine)),
        });
      case 'machines': {
        const {
          chart: _,
          indexes = [],
          ...summary
        } = (await admin.machines()).machines.find(({ name }) => name === machine)!;
        compare(indexes, this.#plan.indexes);
        return compare(summary, {
          name: machine,
          ...countsOf(all),
          byCondition: tally(all.map(conditionOf), instanceConditions),
          troubledByState: countsOf(model.select({ condition: 'failed' })).byState,
        });
      }

      case 'history':
        return this.#checkHistory(key);
      default: {
        const it = (await admin.describe({ machine, key })) ?? undefined;
        compare(
          [it, await client.actor(machine, key).find()].map(viewOf),
          [account, account].map(viewOf),
        );
        if (it === undefined) return;
        const { inbox, parked, status } = account!;
        compare(
          [it.condition, it.failure?.message],
          [conditionOf(account!), status === 'error' ? 'broken' : undefined],
        );
        compare(
          it.messages.map(({ event }) => event),
          [...parked, ...(inbox ?? [])].map(({ event }) => event),
        );
      }
    }
  }

  async #checkHistory(key: string): Promise<void> {
    const { entries: countMax = 0, payloads = false } = this.#plan.history || {};
    const { entries = [] } = (await this.#admin.history({ machine, key })) ?? {};
    // One resume may take several log entries, and each of them is recorded.
    const steps = entries.filter(({ cause }) => cause !== 'resume');
    const all = this.#model.accounts.get(key)?.history ?? [];
    const expected = all.slice(Math.max(0, all.length - countMax + entries.length - steps.length));
    checkEqual(
      `the history of ${key}`,
      steps.map(({ cause, event, value, isIgnored, error = '' }) => ({
        cause,
        event,
        state: stateOf(value),
        mark: isIgnored ? 'ignored' : error,
      })),
      expected.map((it) =>
        payloads || !it.event ? it : { ...it, event: { type: it.event.type } },
      ),
      laws.histories,
    );
  }
}

export function accountWorkload(dice: Dice): Workload {
  const plan = drawAccountPlan(dice);
  const model = new AccountModel((key) => (plan.hasInput ? 'ann' : key));
  const deadLetters: string[] = [];
  const machines: Replicated<any> = replicate(
    { account: createAccount(() => model.isFixed) },
    {
      create: { account: true },
      indexes: { account: plan.indexes },
      history: { account: plan.history },
      storedAs: { account: plan.storedAs },
      ...(plan.hasInput && { input: { account: () => ({ owner: 'ann' }) } }),
      onActionError: (_, { key }) => void deadLetters.push(key),
    },
  );
  const compareWithModel = async (world: World): Promise<void> => {
    const { connection } = world;
    const client: Client = {
      actor: (name, key) => machines.actor(connection, name, key),
      list: (options) => machines.list(connection, { ...options, ...patient }),
      count: (options) => machines.count(connection, { ...options, ...patient }),
    };
    // The calls of that client have the default timeout, which a fault may exceed.
    const isChartless = plan.isChartless && !world.hasFaults;
    const test = new AccountTest(
      world,
      plan,
      model,
      isChartless ? (world.client as never) : client,
    );
    for (const round of plan.rounds) {
      await test.play(round);
      if (world.hasFaults) await world.sleep(world.below(100));
    }
    // Only a leader reports a message that cannot return, so a fault may lose the report.
    if (!world.hasFaults)
      checkEqual('the dead letters', deadLetters.sort(), model.deadLetters.sort(), laws.messages);
  };
  return { code: () => machines, programs: { 'Calls Match the Model': compareWithModel } };
}
