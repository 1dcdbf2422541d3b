import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { eventually } from '../../../properties/testSupport/eventually.js';
import { markGroupRemoved, removedGroupText } from '../../host/nodeRemovedGroups.js';
import { activity } from '../activities/activity.js';
import { replicate } from '../replicate.js';
import { serveMachines } from './nodeServeMachines.js';
import { localServer, patient, singleMember } from './testSupport/localServer.fixture.js';

it('a server that stops aborts an activity that outlasts drainMs', async () => {
  const signals: AbortSignal[] = [];
  const src = activity(({ signal }) => new Promise(() => signals.push(signal)));
  const machines = replicate({ job: createMachine({ invoke: { src } }) });
  const { server } = await localServer(machines, { drainMs: 10 });
  await machines.actor(server, 'job', 'k').start(patient);
  await eventually(() => expect(signals).toMatchObject([{ aborted: false }]));
  await server.stop();
  await eventually(() => expect(signals).toMatchObject([{ aborted: true }]));
});

it.each([
  [{}, 'holds no server'],
  [{ bootstrap: true, id: 's2' }, 's2 is not listed'],
  [{ bootstrap: true, groups: 0 }, 'groups: 0 is not'],
])('a server with an empty folder and %j does not start', async (options, message) => {
  const member = { ...(await singleMember('shop')), ...options };
  await expect(serveMachines(replicate({ m: createMachine({}) }), member)).rejects.toThrow(message);
});

it('a server whose group was removed does not start again', async () => {
  const machines = replicate({ m: createMachine({}) });
  const { server, options } = await localServer(machines);
  await server.stop();
  markGroupRemoved('shop', options.folder);
  await expect(serveMachines(machines, options)).rejects.toThrow(
    removedGroupText('shop', options.folder),
  );
});
