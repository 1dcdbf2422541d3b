/** Drives the console of two groups, with both tokens, behind a proxy that serves it at `/ops/`. */
import { once } from 'node:events';
import { createServer, request as forward } from 'node:http';
import type { AddressInfo } from 'node:net';
import process from 'node:process';
import type { Page } from 'playwright-core';
import { expect, it, onTestFinished } from 'vitest';
import type { ActorAdmin } from '../../services/platform/operations/admin/actorAdmin.js';
import { httpAdmin } from '../../services/platform/operations/admin/httpAdmin.js';
import { eventually, hangTimeoutMs } from '../../testSupport/eventually.js';
import { needs } from '../../testSupport/programs.js';
import {
  axeFindings,
  chromiumProgram,
  launchChromium,
} from '../../ui/testSupport/browser.fixture.js';
import { freePorts } from '../freePorts.js';
import { projectWith } from '../testSupport/project.fixture.js';

const [readToken, adminToken] = ['a-token-for-reading', 'a-token-for-changing'];
const billCount = 151;

/** The first version of the module has the machine `ghost`, which leaves a dead letter behind. */
const market = (port: number) => `
  import { createServer } from 'node:http';
  import {
    activity, actorAdmin, createCluster, replicate, sendToInstance, sharded, ShardedClient,
  } from 'raftchart';
  import { createMonitoringHandler } from 'raftchart/node';
  import { assign, createMachine, enqueueActions } from 'xstate';

  const add = assign(({ context, event }) => {
    if (event.isCredit && !context.isOpen) throw new Error('no account');
    return { sum: context.sum + event.n };
  });
  const seller = createMachine({
    context: { sum: 0, isOpen: false },
    on: { add: { actions: add }, open: { actions: assign({ isOpen: true }) } },
  });
  const pay = enqueueActions(({ enqueue, event: { machine = 'seller', to, count } }) => {
    for (let n = 1; n <= count; n++)
      enqueue(sendToInstance(machine, to, { type: 'add', n, isCredit: true }));
  });
  const deal = createMachine({ on: { pay: { actions: pay } } });
  const bill = createMachine({ context: (it) => it.input, initial: 'open', states: { open: {} } });
  class Jam extends Error {}
  const attempted = new Set();
  const print = activity(async ({ input }) => {
    if (!attempted.has(input) && attempted.add(input)) throw new Jam('paper jam');
  });
  const printer = (onError) => createMachine({
    context: ({ input }) => input,
    initial: 'printing',
    states: {
      printing: {
        invoke: { src: 'print', input: (it) => it.context.id, onDone: 'idle', ...onError },
      },
      idle: {},
    },
  }, { actors: { print } });
  const keep = { onError: { target: 'idle', actions: assign({ error: (it) => it.event.error }) } };
  const current = { seller, deal, bill, job: printer(), copy: printer(), note: printer(keep) };
  const options = { indexes: { bill: ['due', 'kind'] } };
  const wait = { timeoutMs: ${hangTimeoutMs} };

  const groups = {};
  const neighbours = { execute: (group, command) => groups[group].execute(command) };
  let machines = replicate({ ...current, ghost: seller }, options);
  for (const group of ['east', 'west']) {
    const stateMachine = () =>
      sharded(machines(), { group, isFirst: group === 'east', neighbours });
    groups[group] = await createCluster({ servers: 1, stateMachine });
  }
  const client = new ShardedClient({ groups, machine: machines });
  await client.move({ first: 0, last: 127, to: 'west' });
  const admin = actorAdmin(client);
  const event = { type: 'pay', machine: 'ghost', to: 'gus', count: 1 };
  await admin.send({ machine: 'deal', key: '7', event });
  while ((await admin.deadLetters({ machine: 'ghost', key: 'gus' })).count === 0);
  machines = replicate(current, { ...options, version: 2 });
  for (const group of Object.values(groups))
    await group.changeMembers({ add: ['s2'], remove: ['s1'] });
  while ((await admin.machines()).machines.some(({ name }) => name === 'ghost'));

  await Promise.all(Array.from({ length: ${billCount} }, (_, n) => {
    const input = { due: new Date(Date.UTC(2030, 0, 1, 0, -n)), kind: n % 50 ? 'usual' : 'rare' };
    return machines.actor(client, 'bill', 'b' + n).start({ input, ...wait });
  }));
  for (const [machine, key] of [['job', 'a'], ['job', 'b'], ['copy', 'c'], ['note', 'd']])
    await admin.start({ machine, key, input: { id: key } });
  const liveView = { token: '${readToken}', adminToken: '${adminToken}', actors: admin };
  const { node } = createMonitoringHandler([], { liveView });
  const groupOf = (key) => (machines.shardOf('seller', key) < 128 ? 'west' : 'east');
  createServer(node).listen(${port}, '127.0.0.1', () =>
    console.log('ready', new Set(['ann', 'bob', 'cy', 'dee'].map(groupOf)).size));
`;

interface Proxy {
  readonly url: string;
  /** The names of the operations that have passed. */
  readonly operations: string[];
  /** Decides on each response of the server. If it resolves with false, the proxy reports 502. */
  gate: (operation: string) => boolean | Promise<boolean>;
}

async function startProxy(port: number): Promise<Proxy> {
  const server = createServer((request, response) => {
    if (!request.url!.startsWith('/ops/')) {
      response.writeHead(404).end();
      return;
    }
    const [path, { method }] = [request.url!.slice('/ops'.length), request];
    const operation = path.replace('/actors/', '');
    const headers = { ...request.headers, 'x-forwarded-for': '127.0.0.1' };
    proxy.operations.push(operation);
    const upstream = forward({ host: '127.0.0.1', port, path, method, headers }, (reply) => {
      void Promise.resolve(proxy.gate(operation)).then((isOpen) => {
        if (isOpen) reply.pipe(response.writeHead(reply.statusCode!, reply.headers));
        else
          reply.resume().once('end', () => response.writeHead(502).end('<html>Bad Gateway</html>'));
      });
    });
    request.pipe(upstream.on('error', () => response.destroy()));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/ops/`;
  const proxy: Proxy = { url, operations: [], gate: () => true };
  return proxy;
}

class Operator {
  readonly page: Page;
  readonly proxy: Proxy;
  /** Changes instances behind the back of the page. */
  readonly admin: ActorAdmin;

  constructor(page: Page, proxy: Proxy, admin: ActorAdmin) {
    [this.page, this.proxy, this.admin] = [page, proxy, admin];
  }

  go = (query: string, token = adminToken) =>
    this.page.goto(`${this.proxy.url}?token=${token}#actors?${query}`);
  button = (name: string) => this.page.getByRole('button', { name, exact: true });
  click = (name: string) => this.button(name).click();
  follow = (name: RegExp) => this.page.getByRole('link', { name }).click();
  shows = (selector: string, pattern: RegExp) =>
    eventually(async () =>
      expect(await this.page.locator(selector).last().innerText()).toMatch(pattern),
    );
  contextOf = async (key: string) =>
    (await this.admin.describe({ machine: 'seller', key }))?.context;
  countOf = async (key: string) => (await this.admin.deadLetters({ machine: 'seller', key })).count;

  async addDeadLetters(to: string, count: number): Promise<void> {
    const expected = (await this.countOf(to)) + count;
    await this.admin.send({ machine: 'deal', key: '7', event: { type: 'pay', to, count } });
    await eventually(async () => expect(await this.countOf(to)).toBe(expected));
  }

  async send(type: string, fields: string): Promise<void> {
    await this.page.getByLabel('Event type').fill(type);
    await this.page.getByLabel('Other fields').fill(fields);
    await this.click('Send');
  }

  /** Holds back the responses to an operation until the result is called. */
  hold(held: string): () => void {
    let release: (isPassed: boolean) => void;
    const released = new Promise<boolean>((resolve) => (release = resolve));
    this.proxy.gate = (operation) => operation !== held || released;
    return () => release(true);
  }

  async keepPicture(name: string): Promise<void> {
    const folder = process.env['SCREENSHOTS'];
    if (folder) await this.page.screenshot({ path: `${folder}/console-${name}.png` });
  }
}

async function appliesAnEventOnce(operator: Operator): Promise<void> {
  const { page, proxy, admin, go, click, shows, contextOf } = operator;
  const ann = { machine: 'seller', key: 'ann' };
  await admin.start(ann);
  await go('machine=seller&key=ann');
  await click('Send…');
  await page.locator('input[name=type]:focus').waitFor();
  await operator.send('pya', '{}');
  await shows('dialog', /not applied: no transition takes the event/u);
  await operator.send('add', '"hello"');
  await shows('dialog', /must be a JSON object/u);
  proxy.gate = (operation) => operation !== 'send';
  await operator.send('add', '{"n":100}');
  await shows('dialog', /may have arrived: the request has ended with the status 502/u);
  await operator.keepPicture('send-again');
  proxy.gate = () => true;
  await click('Send');
  await shows('dialog', /was not applied again/u);
  await click('Close');
  expect(await contextOf('ann')).toMatchObject({ sum: 100 });

  await click('Send…');
  await admin.forget(ann);
  await operator.send('add', '{"n":1}');
  await shows('dialog', /it does not exist/u);
  await click('Close');
  expect(await contextOf('ann')).toBeUndefined();
}

async function repairsOnlyShownDeadLetters(operator: Operator): Promise<void> {
  const { page, admin, click, follow, shows, countOf, contextOf } = operator;
  const counts = { ann: 2, bob: 120, cy: 1, dee: 1 };
  for (const [key, count] of Object.entries(counts)) await operator.addDeadLetters(key, count);
  await follow(/^dead letters$/u);
  await shows('.instances', /5 in all.*ghost gus.*ann.*bob.*120.*cy.*dee/su);
  await follow(/^seller bob/u);
  await shows(
    '.instance',
    /oldest 100\. The buttons act on all 120.*\{"n":100,"isCredit":true\}/su,
  );
  await click('Discard…');
  await shows('dialog', /Discard 120 dead letters of seller bob/u);
  await operator.keepPicture('discard');
  expect(await axeFindings(page)).toEqual([]);
  await operator.addDeadLetters('bob', 1);
  await click('Discard');
  await eventually(async () => expect(await countOf('bob')).toBe(1));

  await admin.send({ machine: 'seller', key: 'ann', event: { type: 'open' } });
  await follow(/^seller ann/u);
  await click('Deliver again');
  await eventually(async () => expect(await contextOf('ann')).toMatchObject({ sum: 3 }));

  await follow(/^ghost gus/u);
  await shows('.instance', /There is no machine ghost.*from deal 7.*no account/su);
  await click('Discard…');
  await click('Discard');
  await shows('.instance', /^There is no machine ghost\.$/u);
}

async function retriesOnce({ page, proxy, admin, go, button, follow, shows }: Operator) {
  await follow(/^3 failed$/u);
  await shows('.instances', /3 in all.*copy c.*job a.*job b/su);
  await follow(/^job a/u);
  await shows('.instance h2', /failed/u);
  expect(await button('Pause').isDisabled()).toBe(true);
  const { x, y } = (await button('Retry').boundingBox())!;
  proxy.operations.length = 0;
  await button('Retry').dblclick();
  await shows('.instance h2', /^a$/u);
  await page.mouse.click(x + 5, y + 5);
  await go('machine=note&key=d');
  await shows('.instance', /"error": \{\s+"name": "Error",\s+"message": "paper jam"\s+\}/u);
  expect(proxy.operations.filter((it) => it === 'retry' || it === 'pause')).toEqual(['retry']);
  expect(await admin.describe({ machine: 'job', key: 'a' })).toMatchObject({ condition: 'normal' });
}

async function survivesSlowResponses(operator: Operator): Promise<void> {
  const { page, click, follow, shows } = operator;
  let release = operator.hold('pause');
  await click('Pause');
  await click('Send to a key…');
  release();
  await page.locator('.instance button:enabled', { hasText: 'Resume' }).waitFor();
  await shows('dialog', /Send an event to note/u);
  await click('Close');
  release = operator.hold('machines');
  await shows('header', /the server does not respond/u);
  release();
  await shows('header', /^(?!.*respond)/su);
  await follow(/^bill$/u);
}

async function pagesAndFilters(operator: Operator): Promise<void> {
  const { page, admin, button, click, shows } = operator;
  await click('Sort by due, ascending');
  const keys: string[] = [];
  const places = new Set<string>();
  for (const range of ['1–50', '51–100', '101–150', '151–151']) {
    if (keys.length > 0) await click('Next');
    await shows('.instances', new RegExp(`\\s${range}\\s`, 'u'));
    keys.push(...(await page.locator('.instances li b').allInnerTexts()));
    places.add(JSON.stringify(await button('Next').boundingBox()));
  }
  expect(keys).toEqual(Array.from({ length: billCount }, (_, n) => `b${billCount - 1 - n}`));
  expect(places.size).toBe(1);
  await page.reload();
  await shows('.instances', /b0\s.*151–151/su);
  await admin.forget({ machine: 'bill', key: 'b0' });
  await shows('.instances', /101–150/u);
  await operator.keepPicture('paged');

  await page.getByLabel('kind equals').fill('usual');
  await shows('.instances h2', /more than 50 in all/u);
  await page.getByLabel('kind equals').fill('rare');
  await shows('.instances h2', /\s3 in all/u);
  await page.getByLabel('Key starts with').fill('b1');
  await click('open: 150');
  await shows('.instances h2', /bill in open\s+2 in all/u);
  const shown = await page.locator('.instances .ordered').first().innerText();
  await page.getByLabel('due equals').fill(shown.replace('due: ', ''));
  await shows('.instances', /\s1 in all.*b150/su);
}

async function asksForTheAdminToken({ page, go, click, shows }: Operator): Promise<void> {
  await go('machine=job&key=b', readToken);
  await click('Retry');
  for (const token of ['€uro', 'a-token-that-is-wrong', adminToken]) {
    await page.getByLabel('Admin token', { exact: true }).fill(token);
    await click('Continue');
    if (token !== adminToken) await shows('dialog', /That is not the admin token/u);
  }
  await shows('.instance h2', /^b$/u);
}

it(
  'a repair in the console acts once, and only on what was shown',
  needs(chromiumProgram),
  async () => {
    const [port] = (await freePorts(1)) as [number];
    const run = projectWith({ 'market.js': market(port) }).runScript('market.js');
    const browser = await launchChromium();
    onTestFinished(() => browser.close());
    // A browser logs each refusal as an error, so only the page's own exceptions count here.
    const page = await browser.newPage({ viewport: { width: 1_280, height: 720 } });
    const exceptions: Error[] = [];
    page.on('pageerror', (error) => exceptions.push(error)).setDefaultTimeout(hangTimeoutMs);
    await run.printed(/ready 2/u);
    const admin = httpAdmin(`http://127.0.0.1:${port}`, adminToken, fetch);
    const operator = new Operator(page, await startProxy(port), admin);
    await appliesAnEventOnce(operator);
    await repairsOnlyShownDeadLetters(operator);
    await retriesOnce(operator);
    await survivesSlowResponses(operator);
    await pagesAndFilters(operator);
    await asksForTheAdminToken(operator);
    expect(exceptions).toEqual([]);
  },
);
