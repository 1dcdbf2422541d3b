/** Runs a copy of the billing application by its one command, and uses it from a real browser. */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { freeBasePort } from '../../cli/freePorts.js';
import { outputOf } from '../../cli/testSupport/processes.fixture.js';
import { projectWith, save } from '../../cli/testSupport/project.fixture.js';
import { eventually, hangTimeoutMs } from '../../testSupport/eventually.js';
import { needs } from '../../testSupport/programs.js';
import { chromiumProgram, launchChromium } from '../../ui/testSupport/browser.fixture.js';

const source = fileURLToPath(new URL('../../examples/billing', import.meta.url));

function copyOfApp() {
  const project = projectWith({}, [
    'fastify',
    'jiti',
    'react',
    'react-dom',
    '@xstate',
    '@types',
    'typescript',
    'zod',
  ]);
  cpSync(source, project.folder, { recursive: true });
  return project;
}

it('the billing application passes the strict type checker', async () => {
  expect(await outputOf(copyOfApp().runScript('node_modules/typescript/bin/tsc'))).toBe('');
});

it('it charges once through kills and a rolling deploy', needs(chromiumProgram), async () => {
  const project = copyOfApp();
  const port = await freeBasePort(Array.from({ length: 18 }, (_, offset) => offset));
  // The bank never confirms the first request for a large amount.
  const env = {
    PORT: String(port),
    REVIEW_MS: '3600000',
    TMPDIR: project.folder,
    RAFTCHART_ELECTION_TIMEOUT_MS: '700',
  };
  const app = project.runLine('exec node node_modules/jiti/lib/jiti-cli.mjs main.ts', env);
  const type = async (command: string) => {
    app.child.stdin!.write(`${command}\n`);
    await app.printed(new RegExp(`done: ${command}`, 'u'));
  };
  const url = (offset: number, path = '') => `http://127.0.0.1:${port + offset}/${path}`;
  const headers = {
    authorization: 'Bearer bob',
    'content-type': 'application/json',
    'idempotency-key': 'payment',
  };
  const asBob = (method: string, path: string, body?: object) =>
    eventually(async (): Promise<any> => {
      const response = await fetch(url(0, `api/invoices${path}`), {
        method,
        headers,
        body: JSON.stringify(body),
      });
      expect(response.status).toBe(200);
      return response.json();
    });
  const charges = async () => (await (await fetch(url(1))).json()) as { requests: number }[];
  await app.printed(/Type one of/u);
  const browser = await launchChromium();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(hangTimeoutMs);
  await page.goto(url(0));
  const pay = async (title: string, amount: string) => {
    await page.getByLabel('Title').fill(title);
    await page.getByLabel('Amount').fill(amount);
    await page.getByRole('button', { name: 'Create' }).click();
    await page.getByRole('article', { name: title }).getByRole('button', { name: 'Pay' }).click();
  };

  await pay('<b>Servers</b>', '1200');
  await eventually(async () => expect(await charges()).toHaveLength(1));
  await type('kill leader');
  await pay('Yacht', '20000');
  await page.getByText('The bank declined').waitFor();
  await type('kill worker');
  await page.getByText('Receipt R-1001').waitFor();
  expect((await charges())[0]!.requests).toBeGreaterThan(1);

  // The new machines have a state that the API tier and the page have never heard of.
  const edited = readFileSync(join(source, 'machines.ts'), 'utf8').replaceAll(
    'cancelled',
    'voided',
  );
  save(project, { 'machines.ts': edited });
  const deploy = { isDone: false };
  const deployed = type('deploy').finally(() => (deploy.isDone = true));
  let count = 0;
  for (; !deploy.isDone || count < 4; count++) {
    await asBob('PUT', `/b${count}`, { title: 'Tea', cents: 100 });
    await asBob('POST', `/b${count}/pay`, {});
    if (count % 4 === 3)
      await eventually(async () => expect(await charges()).toHaveLength(count + 2));
  }
  await deployed;
  await page.getByRole('button', { name: 'Cancel' }).click();
  await page.getByText('voided').waitFor();
  await page.getByText('Paid so far: €1,200.00').waitFor();
  await page.getByText('Payment no. 1').waitFor();
  await page.getByRole('link', { name: 'bob' }).click();
  await page.getByText(`Paid so far: €${count}.00`).waitFor();
  expect(await charges()).toHaveLength(count + 1);
  expect((await asBob('GET', '?state=unpaid')).invoices).toEqual([]);

  const statusOf = async (method: string, path: string, body: object) =>
    (await fetch(url(0, `api/invoices${path}`), { method, headers, body: JSON.stringify(body) }))
      .status;
  expect(await statusOf('PUT', '/rent', { title: 'Rent', cents: -1 })).toBe(400);
  await asBob('PUT', '/rent', { title: 'Rent', cents: 1, dueAt: Date.now() + 86_400_000 });
  expect(await statusOf('POST', '/rent/postpone', { dueAt: 'never' })).toBe(400);
  await page.reload();
  await page.getByRole('button', { name: 'Postpone' }).waitFor();
  await asBob('POST', '/rent/postpone', { dueAt: 0 });
  await page.getByText('overdue').waitFor();

  const actors = (...args: string[]) =>
    outputOf(project.run('actors', ...args, `--http=${url(5)}`));
  await actors('start', 'invoice', 'e1', '--input={"customer":"eve","title":"Ink","cents":5}');
  expect(await actors('list', 'invoice', '--context=customer=eve')).toMatch(
    /^machine.*\ninvoice +e1 .*\n$/u,
  );
  await page.goto(url(5, '#actors?machine=invoice'));
  await page.getByLabel('customer equals').fill('ann');
  await eventually(async () => expect(await page.locator('.instances li a').count()).toBe(2));
  for (const text of ['1 connected', 'dueDate', 'error [isDeclined]'])
    await page.getByText(text).first().waitFor();
});
