/** The public functions of replicated actors warn of options that they ignore. */
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { createMachine } from 'xstate';
import { createTestCluster } from '../../testing/createTestCluster.js';
import { replicate } from './replicate.js';
import { activity } from './step/activity.js';
import { sendToInstance } from './step/messages/sendToInstance.js';
import { createWebClient } from './web/webClient.js';
import { createWebHandler } from './web/webHandler.js';

const order = createMachine({ on: { pay: {} } });
const pay = { type: 'pay' };
let warnings: string[];

beforeEach(() => {
  warnings = [];
  const spy = vi.spyOn(console, 'warn').mockImplementation((text) => void warnings.push(text));
  return () => spy.mockRestore();
});

function openFunctions(): Readonly<Record<string, (options: any) => unknown>> {
  const machines = replicate({ order });
  const cluster = createTestCluster({ servers: 1, stateMachine: machines });
  onTestFinished(() => cluster.stop());
  const logic = machines.actor(cluster, 'order', '7');
  return {
    activity: (options) => activity(async () => {}, options),
    replicate: (options) => replicate({ order }, options),
    sendToInstance: (options) => sendToInstance('order', '7', pay, options),
    createWebClient: (options) => createWebClient('http://127.0.0.1/web', options),
    createWebHandler: (options) => createWebHandler(machines, cluster, options).close(),
    start: (options) => cluster.settled(logic.start(options)),
    execute: (options) => cluster.settled(logic.execute(pay, options)),
    read: (options) => cluster.settled(logic.read(options)),
  };
}

it.each([
  [
    'activity',
    { retries: 3 },
    'activity has no option "retries", and ignores it; did you mean retry?',
  ],
  ['activity', { retry: { attempts: 3, delay: 1 } }, 'did you mean delayMs?'],
  ['activity', { retry: { attempts: 3, when: async () => false } }, 'retry.when is async'],
  ['replicate', { finalKeepMs: 1 }, 'did you mean finalKeptMs?'],
  ['replicate', { input: { orders: () => 1 } }, 'did you mean order?'],
  ['replicate', { history: { order: { payload: false } } }, 'did you mean payloads?'],
  ['sendToInstance', { delay: 1 }, 'its options are droppable, returnUnhandled, create'],
  ['createWebClient', { header: {} }, 'did you mean headers?'],
  ['createWebHandler', { authorise: () => true }, 'did you mean authorize?'],
  ['start', { cents: 500 }, 'its options are input, id'],
  ['execute', { idempotencyKey: 'a' }, 'its options are id,'],
  ['read', { consistent: true }, 'did you mean consistency?'],
])('%s with %j works, and warns once', async (name, options, text) => {
  const call = openFunctions()[name]!;
  await call({ leftOut: undefined });
  expect(warnings).toEqual([]);
  await call(options);
  await call(options);
  expect(warnings).toEqual([expect.stringContaining(text)]);
});
