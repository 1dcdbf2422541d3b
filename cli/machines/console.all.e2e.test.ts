import process from 'node:process';
import type { Browser, Page } from 'playwright-core';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { eventually, hangTimeoutMs } from '../../testSupport/eventually.js';
import { needs } from '../../testSupport/programs.js';
import {
  axeFindings,
  chromiumProgram,
  launchChromium,
  openPage,
} from '../../ui/testSupport/browser.fixture.js';
import { freePorts } from '../freePorts.js';
import { projectWith } from '../testSupport/project.fixture.js';

/** `CONSOLE_ORDERS=100000 SCREENSHOTS=folder` shows the console at size. A multiple of 200. */
const orderCount = Number(process.env['CONSOLE_ORDERS'] ?? 400);
const markup = '<img src=x onerror=alert(1)>';
const [readToken, adminToken] = ['a-token-for-reading', 'a-token-for-changing'];

const shop = (port: number, http: number) => `
  import { createServer } from 'node:http';
  import { activity, actorAdmin, replicate } from 'raftchart';
  import { createMonitoringHandler, devServer } from 'raftchart/node';
  import { assign, createMachine } from 'xstate';

  const charge = activity(async ({ input }) => {
    if (input === 'order-000007') throw new Error('the bank is down');
  }, { retry: { attempts: 100, delayMs: 3_600_000 } });
  let isPrinterBroken = true;
  const print = activity(async ({ input }) => {
    if (input.endsWith('>') && isPrinterBroken) throw new Error('cannot print ' + input);
  });
  const input = ({ context }) => context.key;
  const order = createMachine({
    id: 'order',
    context: ({ input }) => ({ key: input.key, items: [] }),
    initial: 'open',
    states: {
      open: {
        after: { 86_400_000: 'cancelled' },
        on: {
          add: { actions: assign({ items: (it) => [...it.context.items, it.event.item] }) },
          checkOut: 'paying',
        },
      },
      paying: {
        initial: 'choosing',
        states: {
          choosing: { on: { card: 'charging' } },
          charging: { invoke: { src: 'charge', input, onDone: '#order.packing' } },
        },
        on: { back: 'open', cancel: 'cancelled' },
      },
      packing: { invoke: { src: 'print', input, onDone: 'shipped' } },
      shipped: { on: { sign: 'delivered' } },
      delivered: { type: 'final' },
      cancelled: { type: 'final' },
    },
  }, { actors: { charge, print } });
  const door = createMachine({
    type: 'parallel',
    states: {
      leaf: { initial: 'shut', states: { shut: { on: { push: 'ajar' } }, ajar: {} } },
      lamp: { initial: 'off', states: { off: { on: { push: 'on' } }, on: {} } },
    },
  });
  const machines = replicate({ order, door }, { create: { order: true } });
  const server = await devServer(machines, { port: ${port} });
  const longTimeout = { timeoutMs: ${hangTimeoutMs} };
  const send = (key, ...types) => Promise.all(types.map((type) =>
    machines.actor(server, 'order', key)
      .execute({ type, item: 'tea' }, { ...longTimeout, rejectUnhandled: type !== 'sign' })));
  for (let first = 0; first < ${orderCount}; first += 200) {
    await Promise.all(Array.from({ length: 200 }, (_, n) => {
      const key = 'order-' + String(first + n).padStart(6, '0');
      if (n === 7) return send(key, 'add', 'checkOut', 'card');
      return n % 50 === 1 ? send(key, 'checkOut', 'cancel') : send(key, n % 4 ? 'add' : 'checkOut');
    }));
  }
  await send('zed ${markup}', 'add', 'checkOut', 'back', 'add', 'sign', 'checkOut', 'card');
  await machines.actor(server, 'door', 'front').execute({ type: 'push' }, longTimeout);

  const tokens = { token: '${readToken}', adminToken: '${adminToken}' };
  const { createCluster } = await import('raftchart');
  const cluster = await createCluster({ servers: 1, stateMachine: replicate({ door }) });
  await actorAdmin(cluster).send({ machine: 'door', key: 'front', event: { type: 'push' } });
  const liveView = { ...tokens, actors: actorAdmin(cluster) };
  createServer(createMonitoringHandler(cluster, { liveView }).node).listen(${http}, '127.0.0.1');
  process.stdin.on('data', () => (isPrinterBroken = false, console.log('repaired')));
  console.log('ready');
`;

let browser: Browser | undefined;
afterAll(() => browser?.close());

const shows = (page: Page, selector: string, pattern: RegExp) =>
  eventually(async () => expect(await page.locator(selector).first().innerText()).toMatch(pattern));

async function keepPicture(page: Page, name: string): Promise<void> {
  const folder = process.env['SCREENSHOTS'];
  if (folder) await page.screenshot({ path: `${folder}/console-${name}.png`, fullPage: true });
}

describe('the console', () => {
  it(
    'leads from a count to an instance, its path and its repair',
    needs(chromiumProgram),
    async () => {
      const [port, http] = (await freePorts(2)) as [number, number];
      const run = projectWith({ 'shop.js': shop(port, http) }).runScript('shop.js');
      browser = await launchChromium();
      await run.printed(/ready/u);
      const viewport = { width: 1_440, height: 900 };
      const page = await openPage(browser, `http://127.0.0.1:${port}/`, { viewport });
      const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true });
      await page.getByRole('link', { name: 'Actors' }).click();
      await shows(
        page,
        '.machines h2',
        new RegExp(`${(orderCount + 1).toLocaleString('en')} inst`, 'u'),
      );
      await shows(
        page,
        '.instances ul',
        /^zed <img.*failed.*order-000007.*retrying.*bank is down/su,
      );
      await button('Next').click();
      await shows(page, '.instances', /51–100/u);

      await button('paying.charging: 1, 1 failed or retrying').click();
      await shows(page, '.instances h2', /order in paying\.charging/u);
      await page.getByRole('link', { name: /order-000007/u }).click();
      await shows(page, '.instance', /charge\s+backoff, attempt 1, next at .*the bank is down/u);
      await keepPicture(page, 'retrying');

      await page.getByRole('link', { name: 'order', exact: true }).click();
      await page.getByRole('link', { name: /^zed/u }).click();
      await shows(page, '.problem', /cannot print zed <img src=x/u);
      await shows(page, '.instance', /"key": "zed <img src=x/u);
      expect(await page.locator('img').count()).toBe(0);
      await keepPicture(page, 'failed');
      const chart = page.locator('.replay svg');
      const takenArrows = chart.locator('path[stroke="var(--accent)"]');
      const drawn = async () => [await chart.getAttribute('aria-label'), await takenArrows.count()];
      await eventually(async () => expect(await drawn()).toEqual(['In packing', 4]));
      await page.getByRole('slider').press('Home');
      await eventually(async () => expect(await drawn()).toEqual(['In open', 0]));
      await page
        .getByRole('button', { name: /^checkOut/u })
        .last()
        .click();
      await eventually(async () => expect(await drawn()).toEqual(['In paying.choosing', 2]));
      await keepPicture(page, 'replay');
      expect(await axeFindings(page)).toEqual([]);
      await page.emulateMedia({ colorScheme: 'dark' });
      await page.waitForSelector('[data-theme=dark]');
      await keepPicture(page, 'dark');
      await page.setViewportSize({ width: 390, height: 844 });
      expect(await axeFindings(page)).toEqual([]);
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(390);
      await keepPicture(page, 'phone');
      await page.setViewportSize(viewport);

      run.child.stdin!.write('\n');
      await run.printed(/repaired/u);
      await button('Retry').click();
      await button('Send…').click();
      await page.getByLabel('Event type').fill('sign');
      await shows(page, 'header', /^(?!.*failed)/su);
      await keepPicture(page, 'send');
      await button('Send').click();
      await shows(page, '.instance h2', /done/u);
      await page.getByRole('searchbox').fill('order-00001');
      await shows(page, '.instances', /order-000010.*1–10/su);

      // A browser logs the refusals as errors, so this page is not watched for those.
      const guarded = await browser.newPage();
      onTestFinished(() => guarded.close());
      guarded.setDefaultTimeout(hangTimeoutMs);
      await guarded.goto(
        `http://127.0.0.1:${http}/?token=${readToken}#actors?machine=door&key=front`,
      );
      await guarded.getByRole('button', { name: 'Pause', exact: true }).click();
      await guarded.getByLabel('Admin token', { exact: true }).fill(readToken);
      await guarded.keyboard.press('Enter');
      await shows(guarded, '[role=alert]', /token/u);
      await guarded.getByLabel('Admin token', { exact: true }).last().fill(adminToken);
      await guarded.keyboard.press('Enter');
      await shows(guarded, '.instance h2', /paused/u);
    },
  );
});

const market = (port: number) => `
  import { replicate, sendToInstance } from 'raftchart';
  import { devServer } from 'raftchart/node';
  import { assign, createMachine } from 'xstate';

  let isBroken = true;
  const book = assign(({ context }) => {
    if (isBroken) throw new Error('no fee for ${markup}');
    return { credits: context.credits + 1 };
  });
  const seller = createMachine({ context: { credits: 0 }, on: { credit: { actions: book } } });
  const entry = ['ann', 'ann', 'bob'].map((to) => sendToInstance('seller', to, { type: 'credit' }));
  const machines = replicate({ deal: createMachine({ entry }), seller });
  const server = await devServer(machines, { port: ${port} });
  for (const [name, key] of [['seller', 'ann'], ['deal', '7']])
    await machines.actor(server, name, key).start({ timeoutMs: ${hangTimeoutMs} });
  isBroken = false;
  console.log('ready');
`;

it('the console delivers and discards dead letters', needs(chromiumProgram), async () => {
  const [port] = (await freePorts(1)) as [number];
  const run = projectWith({ 'market.js': market(port) }).runScript('market.js');
  browser ??= await launchChromium();
  await run.printed(/ready/u);
  const page = await openPage(browser, `http://127.0.0.1:${port}/#actors`);
  const click = (role: 'link' | 'button', name: RegExp) => page.getByRole(role, { name }).click();
  await click('link', /^dead letters$/u);
  await click('link', /^seller ann/u);
  await shows(page, '.instance', /Dead letters.*credit.*deal 7.*no fee for <img/isu);
  await keepPicture(page, 'dead-letters');
  expect(await axeFindings(page)).toEqual([]);
  await click('button', /^Deliver again$/u);
  await shows(page, '.instance', /credits"?: 2/u);
  await click('link', /^seller bob.*missing/u);
  await click('button', /^Discard…$/u);
  await click('button', /^Discard$/u);
  await shows(page, '.instances ul', /No instance matches/u);
});

const bills = (port: number) => `
  import { replicate } from 'raftchart';
  import { devServer } from 'raftchart/node';
  import { createMachine } from 'xstate';
  const context = ({ input }) => input;
  const bill = createMachine({ context, initial: 'open', states: { open: {} } });
  const machines = replicate({ bill }, { indexes: { bill: ['customer', 'total'] } });
  const server = await devServer(machines, { port: ${port} });
  for (const [key, total] of [['a', null], ['b', 9], ['c', 10]])
    await machines.actor(server, 'bill', key)
      .start({ input: { total }, timeoutMs: ${hangTimeoutMs} });
  console.log('ready');
`;

it('the console sorts by an indexed field', needs(chromiumProgram), async () => {
  const [port] = (await freePorts(1)) as [number];
  const run = projectWith({ 'bills.js': bills(port) }).runScript('bills.js');
  browser ??= await launchChromium();
  await run.printed(/ready/u);
  const page = await openPage(browser, `http://127.0.0.1:${port}/#actors`);
  await page.getByRole('button', { name: 'Sort by total, descending' }).click();
  await shows(page, '.instances ul', /total: 10.*total: 9.*total: no value/su);
  await keepPicture(page, 'sorted');
  expect(await axeFindings(page)).toEqual([]);
  await page.getByRole('button', { name: 'Sort by total, ascending' }).click();
  await shows(page, '.instances ul', /total: 9.*total: 10.*total: no value/su);
});
