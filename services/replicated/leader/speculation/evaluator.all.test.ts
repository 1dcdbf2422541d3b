import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import {
  burn,
  SimulatedInterrupter,
} from '../../../../testSupport/actorProbes/simulatedInterrupter.js';
import { interrupterOption, replicate } from '../../replicate.js';
import { Deployment } from '../../testSupport/deployment.fixture.js';

it('calls during a migration do not wait for a sweep for each reader', async () => {
  const [instanceCount, migrationMs, instancesPerSweep] = [150, 10, 6];
  const charts = { m: createMachine({ on: { poke: {} } }) };
  const options = { traps: false, [interrupterOption]: () => new SimulatedInterrupter() };
  const first = replicate(charts, options);
  const deployment = new Deployment(first);
  const { connection } = deployment;
  const actors = Array.from({ length: instanceCount }, (_, n) =>
    first.actor(connection, 'm', `${n}`),
  );
  await deployment.settle(Promise.all(actors.map((actor) => actor.start())));

  const migrated = new Set<string>();
  const migrate = (old: any) => {
    // The check before the switch runs this function too.
    if (deployment.leader?.versions?.active !== 2) return old;
    burn(migrationMs);
    migrated.add(old.key);
    return old;
  };
  const isMigrating = async () => (await first.count(connection)).isMigrating === true;
  let isOver = false;
  const repeat = async (pauseMs: number, call: () => Promise<unknown>) => {
    // oxlint-disable-next-line no-unmodified-loop-condition -- the readers set it
    while (!isOver) {
      await new Promise<void>((resolve) => void connection.clock!.schedule(pauseMs, resolve));
      if (migrated.size > 0) await call();
    }
  };
  let callCount = 0;
  const clients = [
    ...[5, 10, 17, 24].map((ms) => repeat(ms, async () => (isOver = !(await isMigrating())))),
    repeat(5, () => actors[0]!.execute({ type: 'poke' }).then(() => callCount++)),
  ];
  await deployment.deploy(replicate(charts, { ...options, version: 2, migrate }));
  await deployment.settle(Promise.all(clients));

  const sweepsPerCall = instanceCount / instancesPerSweep / callCount;
  expect(sweepsPerCall).toBeLessThan(3);
  expect([migrated.size > instanceCount / 2, deployment.violations]).toEqual([true, []]);
});
