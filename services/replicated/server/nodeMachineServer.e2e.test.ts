import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { eventually } from '../../../properties/testSupport/eventually.js';
import { activity } from '../activities/activity.js';
import { replicate } from '../replicate.js';
import { localServer, patient } from './testSupport/localServer.fixture.js';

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
