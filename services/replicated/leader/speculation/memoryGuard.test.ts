import { beforeEach, expect, it } from 'vitest';
import { thrownBy } from '../../../../properties/evidence/searches/components/checks.js';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { SpeculativeStore } from '../../log/results/speculativeStore.js';
import { messageType } from '../../step/messages/sendToInstance.js';
import { put, stateJson } from '../../testSupport/stores.fixture.js';
import { Group, limitBytes } from './memoryGuard.fuzz.js';

// Nothing is lent, so a step that needs a loan waits.
beforeEach(() => overrideLimits({ finishersMax: 0, smallBacklogBytes: 0 }));

/** Returns the highest usage, as a share of the limit, at which `isAdmitted` holds. */
function highestUsage(group: Group, isAdmitted: () => boolean): number | undefined {
  return [1, 1.01, 1.125, 1.13, 1.25, 1.26, 2].findLast((share) => {
    group.fill(share * limitBytes);
    return isAdmitted();
  });
}

function groupWith(hasBacklog: boolean): Group {
  const group = new Group();
  if (hasBacklog) group.store.outbox.add({ from: 'm/x', to: 'm/y', event: 'x'.repeat(2_000) }, 0);
  return group;
}

const activity = { id: 'a', source: 'work', number: 2, claim: { term: 1, token: 1 } };
const work = { timers: [{ dueMs: 0, number: 1 }], activities: [activity] };
const causes: Record<string, { source?: object; base?: object }> = {
  client: { source: { isFromClient: true } },
  message: { source: { message: {} } },
  child: { source: { message: { link: { kind: 'outcome' } } } },
  timer: { base: { timers: [] } },
  outcome: { base: { activities: [] } },
  progress: { base: { activities: [{ ...activity, claim: { token: 1, reports: 1 } }] } },
};
const plainStep = {
  address: 'm/k',
  isNew: false,
  value: 'a',
  growth: 0,
  sends: [] as string[],
  hasBacklog: false,
};

it.each<[string, Partial<typeof plainStep>, number]>([
  ['client', {}, 2],
  ['client', { isNew: true }, 1],
  ['client', { growth: 512 }, 1.25],
  ['client', { growth: 513 }, 1],
  ['client', { growth: 1, address: 'endless/k' }, 1],
  ['client', { growth: 513, value: 'b' }, 1.25],
  ['client', { growth: 512, value: 'end' }, 2],
  ['client', { growth: 513, value: 'end' }, 1.25],
  ['client', { sends: ['start'] }, 2],
  ['client', { sends: ['start', 'start'] }, 1],
  ['client', { sends: ['event'], hasBacklog: true }, 1],
  ['message', { isNew: true }, 1.25],
  ['message', { growth: 1 }, 1.25],
  ['message', { sends: ['event'], hasBacklog: true }, 2],
  ['message', { sends: ['start', 'start'] }, 1.25],
  ['child', { growth: 512 }, 2],
  ['child', { growth: 1, sends: ['event'] }, 1.25],
  ['timer', { sends: ['event'], hasBacklog: true }, 1.25],
  ['progress', { growth: 1 }, 1.25],
  ['outcome', { growth: 513, sends: ['start', 'start'] }, 2],
])('%s: the step %j is admitted up to %d of the limit', (cause, step, share) => {
  const { address, isNew, value, growth, sends, hasBacklog } = { ...plainStep, ...step };
  const [group, { source, base }] = [groupWith(hasBacklog), causes[cause]!];
  const stored = isNew
    ? { address, text: '', ...work }
    : put(group.store, address, { text: stateJson(''), ...work });
  const status = value === 'end' ? 'done' : 'active';
  const text = JSON.stringify({ status, value, context: 'x'.repeat(growth) });
  const emitted = sends.map((kind) => ({ type: messageType, event: {}, link: { kind } }));
  const isAdmitted = () => group.admits({ ...stored, ...base }, { text, emitted, ...work }, source);
  expect(highestUsage(group, isAdmitted)).toBe(share);
  expect(group.waitCount > 0, 'accepted work reports its wait').toBe(share === 1.25);
});

it.each([
  [false, 2],
  [true, 1],
])('with a backlog (%s), an inbox takes messages up to %d of the limit', (hasBacklog, share) => {
  const group = groupWith(hasBacklog);
  const add = () => group.guard.assertInboxFits('m/k', group.store);
  expect([highestUsage(group, () => !thrownBy(add)), group.waitCount > 0]).toEqual([
    share,
    hasBacklog,
  ]);
});

it.each([
  [[512, 512], 2],
  [[513], 1.125],
  [[513, 513], 1.01],
])('ids keep replies of the lengths %j up to %d of the limit', (lengths, share) => {
  const group = new Group();
  const keep = (view = new SpeculativeStore(group.store)) => {
    for (const length of lengths) group.guard.reserveReply('m/k', 'x'.repeat(length), view);
  };
  expect(highestUsage(group, () => !thrownBy(keep))).toBe(share);
});

it.each([
  ['running', 600, 2, {}],
  ['failed', 600, 1.25, { failure: work }],
  ['paused', 600, 1.25, { pause: { inbox: [] } }],
  ['paused', 500, 2, { pause: { inbox: [] } }],
])('a %s parent gets %i bytes of output up to %d of the limit', (_, length, share, fields) => {
  const [group, output] = [groupWith(true), 'x'.repeat(length)];
  put(group.store, 'm/parent', fields);
  const parent = { address: 'm/parent', id: '' };
  const child = put(group.store, 'm/child', { text: stateJson(output), parent });
  const text = JSON.stringify({ status: 'done', value: 'end', output });
  expect(highestUsage(group, () => group.admits(child, { text }))).toBe(share);
});

it.each([
  ['endless/k', 200, 1],
  ['endless/k', 20, 2],
  ['m/k', 200, 1.25],
])('%s takes a new id beside %i others up to %d of the limit', (address, count, share) => {
  const group = new Group();
  for (let index = 0; index < count; index++)
    group.store.receipts.add({ address, id: `${index}`, at: 0, index, outcomes: [] });
  const stored = put(group.store, address);
  const admits = () => group.admits(stored, stored, { isFromClient: true }, true);
  expect(highestUsage(group, admits)).toBe(share);
});

it('while the ids are full, only a running instance that can end takes one', () => {
  const group = new Group();
  const command = { kind: 'expireIds', keptMs: 0, count: 0, isFull: true } as const;
  group.store.receipts.expire(command, 0, group.store.serves);
  const [workflow, counter] = [put(group.store, 'm/k'), put(group.store, 'endless/k')];
  const admits = (base: object, hasId: boolean) =>
    group.admits(base, { text: workflow.text }, { isFromClient: true }, hasId);
  const others = [admits(counter, true), admits({ ...workflow, text: '' }, false)];
  expect([admits(workflow, true), admits(counter, false), others]).toEqual([
    true,
    true,
    [false, false],
  ]);
});

it.each([
  ['active', 1.26],
  ['done', 2],
])('while the ids are full, a step to the status %s takes one up to %d', (status, share) => {
  const [group, restore] = [new Group(), overrideLimits({ finishersMax: 1 })];
  for (let index = 0; index < 200; index++)
    group.store.receipts.add({ address: 'm/k', id: `${index}`, at: 0, index, outcomes: [] });
  const command = { kind: 'expireIds', keptMs: 1, count: 0, isFull: true } as const;
  group.store.receipts.expire(command, 0, group.store.serves);
  const [stored, text] = [put(group.store, 'm/k'), JSON.stringify({ status, value: 'a' })];
  const admits = () => group.admits(stored, { text }, { isFromClient: true }, true);
  expect(highestUsage(group, admits)).toBe(share);
  restore();
});

it('beyond the reserve, only a finisher reports progress', () => {
  const [group, restore] = [new Group(), overrideLimits({ finishersMax: 1 })];
  const instances = [2, 3].map((number) =>
    put(group.store, `m/${number}`, { activities: [{ ...activity, number }] }),
  );
  group.fill(1.3 * limitBytes);
  const verdicts = instances.map((stored) => {
    const activities = [{ ...stored.activities[0], claim: { token: 1, reports: 1 } }];
    return group.admits({ ...stored, activities }, { text: stateJson('more') });
  });
  restore();
  expect(verdicts).toEqual([true, false]);
});
