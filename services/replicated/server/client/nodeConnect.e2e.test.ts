import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { eventually } from '../../../../testSupport/eventually.js';
import { replicate } from '../../replicate.js';
import { activity } from '../../step/activity.js';
import { localServer, patient, stoppedLater } from '../testSupport/localServer.fixture.js';
import { connect } from './nodeConnect.js';
import { startWorker } from './nodeWorker.js';

it('a client starts an instance, whose activity waits for a worker', async () => {
  const src = activity(async () => {}, { workerOnly: true });
  const states = { working: { invoke: { src, onDone: 'done' } }, done: {} };
  const machines = replicate({ job: createMachine({ initial: 'working', states }) });
  const client = stoppedLater(await connect((await localServer(machines)).address, patient));
  const job = client.actor('job', 'a');
  await job.start(patient);
  expect((await job.read(patient)).value).toBe('working');
  stoppedLater(startWorker(machines, client));
  await eventually(async () => expect((await job.read(patient)).value).toBe('done'));
});
