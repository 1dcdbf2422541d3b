/** Writes the screenshot of the console: a real server with orders in every state. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setup } from 'xstate';
import { freePorts } from '../../cli/freePorts.js';
import { replicate } from '../../services/replicated/replicate.js';
import { devServer } from '../../services/replicated/server/dev/nodeDevServer.js';
import { activity } from '../../services/replicated/step/activity.js';
import { writeScreenshot } from './screenshot.js';

let chargeCount = 0;
const charge = activity(
  async () => {
    if (++chargeCount % 12 === 0) throw new Error('the bank is busy');
  },
  { retry: { attempts: 5, delayMs: 600_000, delayMsMax: 600_000 } },
);
const order = setup({ actors: { charge }, delays: { '1 day': 86_400_000 } }).createMachine({
  id: 'order',
  initial: 'unpaid',
  states: {
    unpaid: { on: { pay: 'charging' }, after: { '1 day': 'expired' } },
    charging: { invoke: { src: 'charge', onDone: 'paid', onError: 'unpaid' } },
    paid: { on: { ship: 'shipped' } },
    shipped: { type: 'final' },
    expired: { type: 'final' },
  },
});

const machines = replicate({ order });
const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
const port = (await freePorts(1))[0]!;
const server = await devServer(machines, { folder, port });
try {
  const orders = Array.from({ length: 42 }, (_, i) =>
    machines.actor(server, 'order', `${1_001 + i}`),
  );
  for (const logic of orders) await logic.start();
  for (const logic of orders.slice(0, 30)) await logic.execute({ type: 'pay' });
  // One of these orders is still being charged.
  for (const logic of orders.slice(3, 22))
    await logic.execute({ type: 'ship' }, { rejectUnhandled: false });
  await writeScreenshot('console.png', { width: 1_320, height: 750 }, async (page) => {
    await page.goto(`http://127.0.0.1:${port}/#actors?machine=order&key=1004`);
    await page.getByText('the bank is busy').first().waitFor();
    await page.locator('.replay svg').waitFor();
  });
} finally {
  await server.stop();
  rmSync(folder, { recursive: true });
}
