import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { SimulatedInterrupter } from '../../../testSupport/actorProbes/simulatedInterrupter.js';
import { Replica } from '../log/replica.js';
import { newestSemantics } from '../model/semanticsVersions.js';
import { CodeVersions } from '../step/machineVersions.js';
import { versionCodeOf } from '../testSupport/drafts.fixture.js';
import { chartsWith, emptyStore, put } from '../testSupport/stores.fixture.js';

const machine = createMachine({ initial: 'a', states: { a: {} } });
const migrating = versionCodeOf(machine, 2, (old) => ({ ...old, context: 'migrated' }));

/** The log is at version 2, and its instance still at version 1. */
function setUp(code = migrating, level = newestSemantics) {
  const [store, interrupter] = [emptyStore(level), new SimulatedInterrupter()];
  const replica = new Replica({ codeVersions: new CodeVersions([code]), interrupter });
  replica.install(emptyStore());
  replica.chooseSemantics();
  replica.install(Object.assign(store, { machinesVersion: 2 }));
  return { views: replica.context, store, interrupter, instance: put(store, 'm/k') };
}

it.each([
  [2, { release: 2, snapshot: { context: 'migrated' } }],
  [3, { release: 1, awaitsMigration: true }],
])('a server of version %i shows an instance of an earlier version as %j', (version, view) => {
  const { views, instance } = setUp({ ...migrating, version });
  expect(views.viewOf(instance)).toMatchObject(view);
});

it('a current or refused instance awaits no migration, and none needs one without migrate', () => {
  const { views, store } = setUp(versionCodeOf(machine, 2));
  const refused = { failure: { timers: [], activities: [], refusedBy: 2 } };
  const tags = [{ release: 2 }, refused].map((each) => views.storedTagOf(put(store, 'm/k', each)));
  expect([tags, views.needsMigration(1)]).toEqual([[{ release: 2 }, { release: 1 }], false]);
});

it('an entry of an earlier release migrates its result without a time limit', () => {
  const { views, instance, interrupter } = setUp(migrating, 4);
  views.isInEntry = true;
  expect([views.stateOf(instance).context, interrupter.stepCount]).toEqual(['migrated', 0]);
});

it('a read may name a machine that only this server has, but an entry may not', () => {
  const { views, store } = setUp();
  store.charts = chartsWith({ name: 'logged' });
  const addressOf = (name: string) => views.addressOf({ machine: name, key: 'k' });
  expect(['logged', 'm'].map(addressOf)).toEqual(['logged/k', 'm/k']);
  views.isInEntry = true;
  expect(() => addressOf('m')).toThrow('machine');
});

it('a checkpoint is refused if the code has dropped its conversion', () => {
  const { views, store, instance } = setUp();
  store.charts = chartsWith({ conversions: { 'actors.work.checkpoint': 2 } });
  const running = { claim: { release: 1 } } as never;
  expect(() => views.code.convertCheckpoint(instance, running, 0, 0)).toThrow('not converted yet');
});
