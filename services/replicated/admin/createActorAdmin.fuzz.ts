/**
 * An operator lists, describes and repairs the instances of a renamed machine, singly and by
 * filter, in pages and in dry runs. A table of instances predicts each outcome, page and history.
 * A request with one wrong field is refused, and a bulk repair stops at an outage.
 */

import { RaftError } from '../../../actors/raftError.js';
import { type Dice } from '../../../testSupport/runs/dice.js';
import { check, checkEqual, outcomeOf } from '../../../testSupport/runs/programChecks.js';
import {
  type ActorAdmin,
  type AdminFilter,
  type AdminPageRequest,
  type InstanceCondition,
  type InstanceName,
  instanceConditions,
  type RepairOperation,
  type RepairResult,
  repairOperations,
} from '../../platform/operations/admin/actorAdmin.js';
import { type HistoryOptions } from '../log/applying/historyRecorder.js';
import { type Replicated, replicate } from '../replicate.js';
import { InstantGroup } from '../testSupport/instantGroup.fixture.js';
import { tallyChart } from '../testSupport/tallyMachine.fixture.js';
import { actorAdmin } from './createActorAdmin.js';

interface Row {
  readonly key: string;
  readonly items: number[];
  readonly causes: string[];
  phase: 'normal' | 'paused' | 'failed' | 'done';
}

const allKeys = ['a1', 'a2', 'a3', 'b1', 'b2'];
const phasesFor: Record<RepairOperation, readonly Row['phase'][]> = {
  discard: [],
  send: ['normal'],
  pause: ['normal'],
  resume: ['paused'],
  retry: ['failed'],
  forget: ['normal', 'paused', 'failed', 'done'],
};
const conditionOf = ({ phase }: Row): InstanceCondition => (phase === 'done' ? 'normal' : phase);
const valueOf = ({ phase }: Row): string => (phase === 'done' ? 'closed' : 'open');

const wrongFilters = [
  { prefix: '' },
  { state: {} },
  { context: {} },
  { condition: 'odd' },
  { machine: 'm' },
  { status: 'odd' },
  { key: 'a1' },
];
const wrongFields = [
  { limit: 0 },
  { limit: 1.5 },
  { cursor: 1 },
  { dryRun: 1 },
  { key: 'a1' },
  { id: '' },
  { id: 'x'.repeat(257) },
  { event: {} },
];

async function allPages<T>(
  limit: number,
  read: (
    page: AdminPageRequest,
  ) => Promise<{ instances: readonly T[]; cursor?: string | undefined }>,
): Promise<T[]> {
  let [items, cursor]: [T[], string?] = [[]];
  do {
    const page = await read({ limit, cursor });
    check(
      page.cursor ? page.instances.length === limit : page.instances.length <= limit,
      'a page has a wrong size',
    );
    [items, cursor] = [items.concat(page.instances), page.cursor];
    check(items.length <= allKeys.length, 'pages repeat instances');
  } while (cursor !== undefined);
  return items;
}

class Operator {
  readonly #dice: Dice;
  readonly #rows = new Map<string, Row>();
  readonly #history: Required<HistoryOptions>;
  readonly #machines: Replicated<any>;
  readonly #group: InstantGroup;
  readonly #admin: ActorAdmin;

  constructor(dice: Dice) {
    [this.#dice, this.#history] = [
      dice,
      { entries: dice.pick([1, 3, 1_000]), payloads: dice.oneIn(2) },
    ];
    this.#machines = replicate(
      { tally: tallyChart },
      { storedAs: { tally: 'm' }, history: { tally: this.#history } },
    );
    this.#group = new InstantGroup(this.#machines);
    this.#admin = actorAdmin(this.#group.connection);
  }

  async step(action: 'start' | 'repair' | 'list' | 'describe' | 'err'): Promise<void> {
    await this.#group.clock.finish(
      this[action]({ machine: 'tally', key: this.#dice.pick(allKeys) }),
    );
    this.#group.clock.advance(1);
    for (const key of allKeys)
      checkEqual(
        `the items of ${key}`,
        this.#group.stateOf(key)?.context.items,
        this.#rows.get(key)?.items,
      );
  }

  #drawFilter(): [AdminFilter & { machine: string }, Row[]] {
    const field = <const T>(values: readonly T[]): T | undefined =>
      this.#dice.oneIn(4) ? this.#dice.pick(values) : undefined;
    const [prefix, state, condition] = [
      field(['a', 'b']),
      field(['open', 'closed']),
      field(instanceConditions),
    ];
    const rows = allKeys
      .flatMap((key) => (key.startsWith(prefix ?? '') && this.#rows.get(key)) || [])
      .filter(
        (it) => (!state || state === valueOf(it)) && (!condition || condition === conditionOf(it)),
      );
    return [
      {
        machine: 'tally',
        ...(prefix && { prefix }),
        ...(state && { state }),
        ...(condition && { condition }),
      },
      rows,
    ];
  }

  async start(name: InstanceName): Promise<void> {
    const [{ key }, row] = [name, this.#rows.get(name.key)];
    const { instances } = await this.#admin.start({ ...name, input: { items: [0] } });
    checkEqual('the outcome of start', instances[0]!.outcome, row ? 'skipped' : 'done');
    this.#rows.set(key, row ?? { key, items: [0], causes: ['start'], phase: 'normal' });
  }

  #apply(operation: RepairOperation, row: Row, type: string): string {
    row.causes.push(operation === 'send' ? 'event' : operation);
    row.phase = operation === 'pause' ? 'paused' : 'normal';
    if (operation === 'forget') this.#rows.delete(row.key);
    if (operation !== 'send') return 'done';
    if (type === 'add') row.items.push(1);
    if (type === 'close') row.phase = 'done';
    if (type === 'crash') [row.phase] = ['failed', row.causes.push('timer')];
    return type === 'bad' ? 'rejected' : 'done';
  }

  async repair(name: InstanceName): Promise<void> {
    const dice = this.#dice;
    const [operation, type] = [
      dice.pick(['send', 'send', ...repairOperations]),
      dice.pick(['add', 'add', 'bad', 'close', 'crash']),
    ];
    const fields = {
      dryRun: dice.oneIn(4),
      ...(operation === 'send' && { event: { type, n: 1 } }),
    };
    const call = (target: object, admin = this.#admin): Promise<RepairResult> =>
      admin[operation]({ ...fields, ...target } as never);
    const isEligible = (row?: Row): row is Row =>
      phasesFor[operation].includes(row?.phase as never);
    const predict = (row: Row): string =>
      fields.dryRun ? 'planned' : this.#apply(operation, row, type);
    const [[where, matching], row] = [this.#drawFilter(), this.#rows.get(name.key)];
    const selected = matching.filter(isEligible);
    if (dice.oneIn(2) && (operation !== 'send' || row?.phase === 'normal')) {
      const { outcome } = (await call(name)).instances[0]!;
      checkEqual(
        `the outcome of ${operation}`,
        outcome,
        isEligible(row) ? predict(row) : 'skipped',
      );
    } else if (dice.oneIn(5) && !fields.dryRun && selected.length > 0) {
      const error = new RaftError('RAFT_TIMEOUT', dice.pick(['notDone', 'unknown']), 'an outage');
      const { instances, isAborted } = await call(
        { where },
        actorAdmin({ ...this.#group.connection, execute: () => Promise.reject(error) }),
      );
      checkEqual(
        'a repair in an outage',
        [instances[0]!.outcome, isAborted],
        [error.outcome, true],
      );
    } else {
      const results = await allPages(dice.between(1, 4), (page) => call({ where, ...page }));
      checkEqual(
        `a bulk ${operation}`,
        results.map((it) => `${it.machine} ${it.key} ${it.outcome}`),
        selected.map((it) => `tally ${it.key} ${predict(it)}`),
      );
    }
  }

  async list(): Promise<void> {
    const [[filter, rows], limit] = [this.#drawFilter(), this.#dice.pick([1, 2, 3, 1_000])];
    const keysIn = (items: readonly { key: string }[]): string[] => items.map(({ key }) => key);
    const byCondition = instanceConditions.flatMap((it) =>
      rows.filter((row) => conditionOf(row) === it),
    );
    checkEqual(
      "an operator's list",
      keysIn(await allPages(limit, (page) => this.#admin.list({ ...filter, ...page }))),
      keysIn(byCondition),
    );
    const { condition, ...rest } = filter;
    const counts = (await this.#admin.machines()).machines[0]!.byCondition;
    for (const it of instanceConditions)
      checkEqual(
        `the count of ${it}`,
        counts[it],
        [...this.#rows.values()].filter((row) => conditionOf(row) === it).length,
      );
    if (condition !== undefined) return;
    const listed = await allPages(limit, (page) =>
      this.#machines.list(this.#group.connection, { ...rest, ...page } as never),
    );
    checkEqual("a client's list", keysIn(listed), keysIn(rows));
  }

  async describe(name: InstanceName): Promise<void> {
    if (this.#dice.oneIn(4)) this.#group.restart(this.#machines);
    const [row, it, history] = [
      this.#rows.get(name.key),
      await this.#admin.describe(name),
      await this.#admin.history(name),
    ];
    if (row === undefined) return checkEqual('a missing instance', [it, history], [null, null]);
    const { phase, items, causes } = row;
    checkEqual(
      'a description',
      [it!.condition, it!.value, it!.output, it!.failure?.event?.type],
      [
        conditionOf(row),
        valueOf(row),
        phase === 'done' ? items.length : undefined,
        phase === 'failed' ? 'boom' : undefined,
      ],
    );
    checkEqual(
      'a history',
      history!.entries.map(({ cause }) => cause),
      causes.slice(-this.#history.entries),
    );
    for (const { event, error } of history!.entries.filter(({ cause }) => cause === 'event'))
      checkEqual(
        'a recorded event',
        ['n' in event!, error !== undefined],
        [this.#history.payloads, event!.type === 'bad'],
      );
  }

  async err({ machine }: InstanceName): Promise<void> {
    const [filter, field] = [
      { machine, ...this.#dice.pick(wrongFilters) },
      this.#dice.pick(wrongFields),
    ];
    const calls = [
      this.#admin.forget({ where: this.#dice.pick([filter, filter, {}, null]) } as never),
      this.#admin.send({ where: { machine }, event: { type: 'add', n: 1 }, ...field } as never),
      this.#admin.list(
        this.#dice.pick([filter, field, { limit: 1_001 }, { cursor: 'x' }, []]) as never,
      ),
      this.#admin.dump(this.#dice.pick([field, { cursor: '1:0' }]) as never),
      this.#admin.start({ machine, key: 'a1', limit: 1 } as never),
    ];
    checkEqual(
      'the outcomes of wrong requests',
      await Promise.all(calls.map(outcomeOf)),
      calls.map(() => 'RangeError'),
    );
  }
}

export async function playBulkRepairs(dice: Dice): Promise<void> {
  const operator = new Operator(dice);
  for (let n = 0; n < 20; n++)
    await operator.step(
      n < 4
        ? 'start'
        : dice.pick(['start', 'repair', 'repair', 'repair', 'list', 'describe', 'err']),
    );
}
