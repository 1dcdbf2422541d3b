import { describe, expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { slow } from '../../../../testSupport/sampling.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import { findUnfitInstances } from '../../admin/findUnfitInstances.js';
import { toStored } from '../../model/state/commandCodec.js';
import { recordedAt, StoredCharts } from '../../model/state/storedCharts.js';
import { type Replicated, replicate } from '../../replicate.js';
import { InstantGroup } from '../../testSupport/instantGroup.fixture.js';
import { initialFieldsOf } from './contextFields.js';

it.each<[string, unknown, string | undefined]>([
  ['nothing', undefined, ''],
  ['an object', { b: { c: null }, a: [{ d: 1 }], e: undefined }, 'a b b.c'],
  ['a function', ({ input }: any) => ({ a: input.a, b: input.b ?? 1, c: undefined }), 'a b'],
  ['a function that needs input', ({ input }: any) => ({ a: input.order.lines.length }), 'a'],
  ['a spread', ({ input }: any) => ({ ...input, ...(input.isVip && { b: 1 }), a: 1 }), 'a'],
  ['varying names', () => ({ a: { [Math.random()]: 1, [new Date().getFullYear()]: 1 } }), 'a'],
  ['a table', { a: Object.fromEntries(Array.from({ length: 101 }, (_, n) => [n, n])) }, 'a'],
  ['a function that always throws', () => JSON.parse('{'), ''],
  [
    'a function that validates its input',
    ({ input }: any) => ({
      ...input.more,
      b: JSON.parse(input).b.c,
      'c-d': [1, { e: '},f:' }],
      input,
    }),
    'b c-d e f',
  ],
  [
    'a function that validates its input first',
    ({ input }: any) => {
      const { a, unused } = JSON.parse(input);
      const lines = unused.map((it: unknown) => ({ inner: it }));
      return { a, lines, fee: Math.max(a, 1, 2) };
    },
    'fee inner lines unused',
  ],
  [
    'a loop over the input',
    ({ input }: any) => {
      for (let it = input; it;) it = it.next;
      return { a: 1 };
    },
    'a',
  ],
])('finds the fields of %s', (_, context, expected) => {
  const fields = initialFieldsOf(createMachine({ context } as never));
  expect(fields?.map(({ path }) => path.join('.')).join(' ')).toBe(expected);
});

const chart = (context: object, rest: object = {}) => createMachine({ context, ...rest } as never);
const code = (context: object, rest?: object, options?: object): Replicated<any> =>
  replicate({ m: chart(context, rest) }, { create: { m: true }, ...options });

function start(machines: Replicated<any>, size = 1) {
  const group = new InstantGroup(machines, size);
  group.send('k', 'look');
  const deploy = async (next: Replicated<any>, id?: string): Promise<void> => {
    group.restart(next, id);
    for (let n = 0; n < 4; n++) await group.clock.pass(300);
  };
  const refusalOf = async (next: Replicated<any>) =>
    (await findUnfitInstances(next, actorAdmin(group.connection))).unfit[0]?.reason;
  const blockedBy = (id = 's1') =>
    group.members.get(id)!.instances.stateReports.versions(0).blockedBy;
  return { group, deploy, refusalOf, blockedBy };
}

const parentOf = (context: object) => ({ invoke: { id: 'my cart', src: chart(context) } });

describe('a deploy that adds a field', () => {
  it.each<[string, [object, object?], [object, object?], string]>([
    ['the context', [{}], [{ fee: 10, 'a-b': [] }], '"context":{"a-b":[],"fee":10}'],
    ['a nested object', [{ a: { b: 1 } }], [{ a: { b: 1, c: 2 } }], '{"a":{"c":2,"b":1}}'],
    ['a child', [{}, parentOf({})], [{}, parentOf({ sum: 0 })], '"context":{"sum":0}'],
  ])('to %s is refused until it has the line that it shows', async (_, old, next, stored) => {
    const { group, deploy, refusalOf, blockedBy } = start(code(...old));
    const reason = (await refusalOf(code(...next)))!;
    await deploy(code(...next));
    expect(blockedBy()).toContain(reason);
    const line = reason.slice(reason.indexOf('migrate('));
    const { default: options } = await import(
      `data:text/javascript,${encodeURIComponent(`export default { version: 2, ${line} }`)}`
    );
    await deploy(code(next[0], next[1], options));
    expect(blockedBy()).toBeUndefined();
    expect(group.store.get('m/k')!.text).toContain(stored);
  });

  it('needs a `migrate` that sets it, if only to undefined', async () => {
    const { refusalOf } = start(code({}));
    const migrating = (context: object) =>
      code({ fee: 1 }, {}, { version: 2, migrate: (old: any) => ({ ...old, context }) });
    expect(await refusalOf(migrating({}))).toContain('context.fee');
    expect(await refusalOf(migrating({ fee: undefined }))).toBeUndefined();
  });

  it('shows no text of the context', async () => {
    expect(await start(code({})).refusalOf(code({ key: 'secret' }))).toContain('key: VALUE');
  });

  it('is accepted if its entry actions set the field', async () => {
    const states = { a: { entry: assign({ fee: 0 }) } };
    const next = code({ fee: 1 }, { initial: 'a', states });
    expect(await start(code({})).refusalOf(next)).toBeUndefined();
  });

  it('is accepted for finished instances', async () => {
    const rest = { initial: 'a', states: { a: { on: { look: 'b' } }, b: { type: 'final' } } };
    expect(await start(code({}, rest)).refusalOf(code({ fee: 1 }, rest))).toBeUndefined();
  });

  it('leaves the group to the servers with the old code', slow, async () => {
    const { group, deploy, blockedBy } = start(code({}), 3);
    for (const id of ['s2', 's1']) await deploy(code({ fee: 1 }), id);
    expect([group.leaderId, blockedBy('s2')]).toEqual(['s3', expect.stringContaining('fee')]);
  });

  it('fails an instance that was created after the check, until the rollback', slow, async () => {
    const { group, deploy } = start(code({}), 3);
    group.append(toStored({ kind: 'forget', machine: 'm', key: 'k' }));
    for (const id of ['s2', 's3']) await deploy(code({ fee: 1 }), id);
    group.send('late', 'look');
    await deploy(code({ fee: 1 }), 's1');
    expect(group.stateOf('late').status).toBe('error');
    for (const id of ['s2', 's3', 's1']) await deploy(code({}), id);
    expect(group.stateOf('late').status).toBe('active');
  });
});

it('a rollback of a removal is refused only for instances without the field', async () => {
  const { group, deploy, refusalOf } = start(code({ fee: 1 }));
  await deploy(code({}));
  expect(await refusalOf(code({ fee: 1 }))).toBeUndefined();
  group.send('new', 'look');
  expect(await refusalOf(code({ fee: 1 }))).toContain('context.fee');
});

it('charts of feature level 9 get their fields, and only later ones are refused', async () => {
  const { group, deploy, refusalOf, blockedBy } = start(code({}));
  group.store.charts = StoredCharts.first(recordedAt(9, group.store.charts!.packed.active), true);
  await deploy(code({ fee: 1 }));
  expect([blockedBy(), group.stateOf('k').context]).toEqual([undefined, {}]);
  expect(await refusalOf(code({ fee: 1 }, { on: { other: {} } }))).toBeUndefined();
  expect(await refusalOf(code({ fee: 1, tax: 2 }))).toContain('the new context.tax;');
});
