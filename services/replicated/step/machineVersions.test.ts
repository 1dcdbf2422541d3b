import { expect, it } from 'vitest';
import { migrateState } from './machineVersions.js';

const root = { status: 'active', value: 'a', context: 0, history: { h: ['a'] } };
const childMachine = { number: 1, parent: 0, id: 'machine', src: 's', state: root };
const reducer = {
  number: 2,
  parent: 0,
  id: 'reducer',
  src: 's',
  snapshot: { status: 'active', context: 0 },
};
const childIds = [
  ['machine', 1],
  ['reducer', 2],
];
const family = { ...root, childIds, actors: [childMachine, reducer] };

function migrated(state: object, migrate: (old: any, from: number) => any, fields: object = {}) {
  const versionCode = { version: 3, migrate, traps: false, ...fields };
  const versioned = { address: 'm/k', state: state as never, from: 1 };
  return migrateState(versionCode, versioned, { at: 0, seed: 0, runsOnce: true });
}

it('each migration of a chain learns the version of the one before it', () => {
  const migrate = (old: any, from: number) => ({ ...old, context: `${old.context} ${from}` });
  expect(migrated(root, migrate, { earlier: { version: 2, migrate } }).context).toBe('0 1 2');
});

it.each([
  ['have ids', childIds],
  ['have lost their ids', undefined],
])('a migration changes children that %s, and keeps histories', (_, ids) => {
  const state = migrated({ ...family, childIds: ids }, (old) => {
    for (const child of Object.values<any>(old.children)) child.context++;
    return old;
  });
  const actors = [{ state: { ...root, context: 1 } }, { snapshot: { context: 1 } }];
  expect(state).toMatchObject({ ...root, actors });
});

it('the children that a migration leaves out are stopped', () => {
  expect(migrated(family, (old) => ({ ...old, children: {} })).actors).toMatchObject([
    { hasEnded: true, state: { status: 'stopped' } },
    { hasEnded: true, snapshot: { status: 'stopped' } },
  ]);
});
