import { expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { StoredCharts } from '../../model/state/storedCharts.js';
import { definitionOf, replicate } from '../../replicate.js';
import { versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { chartSetOf, previousCodeOf } from './skeleton.js';

function versionsWith({ open = {}, driving = {}, waitMs = 500 } = {}) {
  const parcel = createMachine({ initial: 'driving', states: { driving } });
  const states = {
    open: { after: { wait: 'sent' }, on: { send: 'sent' }, ...open },
    sent: { invoke: { id: 'box', src: 'parcel' } },
  };
  const implementations = { actors: { parcel }, delays: { wait: waitMs } };
  const order = createMachine({ initial: 'open', states } as never, implementations as never);
  return definitionOf(replicate({ order })).codeVersions;
}

const original = chartSetOf(versionsWith().newest);

it.each([
  ['an action', { open: { entry: assign({}) } }, false, false],
  ['a transition', { open: { on: { send: 'open' } } }, true, false],
  ['a named delay', { waitMs: 600 }, true, true],
  ['a timer of a child', { driving: { after: { 5: {} } } }, true, true],
])('an edit of %s changes the id and the layout as needed', (_, edit, isNoticed, isAdapted) => {
  const { id, charts } = chartSetOf(versionsWith(edit).newest);
  expect(id !== original.id).toBe(isNoticed);
  expect(charts[0]!.layout !== original.charts[0]!.layout).toBe(isAdapted);
});

it('a stored chart stands in for its code, with its states, delays, events and children', () => {
  const charts = StoredCharts.first(JSON.parse(JSON.stringify(original)), true);
  const instance = { address: 'order/1', release: 1 } as never;
  const placeholder = previousCodeOf(
    instance,
    { upgradedFrom: 0, machinesVersion: 1, charts },
    versionsWith({ waitMs: 9 }),
  );
  expect(chartSetOf(placeholder).charts).toEqual([
    { ...original.charts[0], handlers: expect.anything() },
  ]);
});

it('a stored chart omits an actor whose implementation is undefined', () => {
  const machine = createMachine({}, { actors: { optional: undefined } } as never);
  expect(chartSetOf(versionCodeOf(machine)).charts[0]!.skeleton.actors).toEqual({});
});

it('a stored chart keeps an initial transition, and a machine that invokes itself', () => {
  const actors: Record<string, unknown> = {};
  const states = { leaf: {}, branch: { invoke: { src: 'self' } } };
  const tree = createMachine({ initial: { target: 'leaf' }, states } as never, { actors } as never);
  actors['self'] = tree;
  const set = chartSetOf(versionCodeOf(tree));
  expect(set.charts[0]!.skeleton).toMatchObject({
    config: { initial: 'leaf' },
    actors: { self: 0 },
  });
  const group = { upgradedFrom: 0, machinesVersion: 1, charts: StoredCharts.first(set, true) };
  const placeholder = previousCodeOf(
    { address: 'm/1', release: 1 } as never,
    group,
    versionsWith(),
  );
  expect(chartSetOf(placeholder).charts).toEqual(set.charts);
});

it('a stored chart tells which events have other transitions', () => {
  const chartWith = (on: object) => chartSetOf(versionsWith({ open: { on } }).newest).charts[0]!;
  const [old, edited] = [
    chartWith({ send: 'sent', stay: {} }),
    chartWith({ send: 'open', stay: {} }),
  ];
  expect(edited.handlers).toEqual({ stay: old.handlers!['stay'], send: expect.any(String) });
  expect(edited.handlers).not.toEqual(old.handlers);
});

it('a server that has the code of a stored chart uses that code', () => {
  const [codeVersions, charts] = [versionsWith(), StoredCharts.first(original, true)];
  const instance = { address: 'order/1', release: 1 } as never;
  expect(
    previousCodeOf(instance, { upgradedFrom: 0, machinesVersion: 1, charts }, codeVersions),
  ).toBe(codeVersions.newest);
});

it('the charts of a version are computed once', () => {
  const { newest } = versionsWith();
  expect(chartSetOf(newest)).toBe(chartSetOf(newest));
});
