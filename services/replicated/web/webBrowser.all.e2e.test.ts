/** Tests web actors with React in a real browser: directly, from other origins and behind nginx. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Browser, BrowserContext, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { createCluster } from '../../../actors/cluster.js';
import { freePorts } from '../../../cli/freePorts.js';
import { eventually, hangTimeoutMs } from '../../../testSupport/eventually.js';
import { needs } from '../../../testSupport/programs.js';
import { chromiumProgram, launchChromium } from '../../../ui/testSupport/browser.fixture.js';
import { type JournalOptions, machines, openRules, write } from '../testSupport/journal.fixture.js';
import { type BuiltPage, buildPage, serve } from '../testSupport/reactPage.fixture.js';
import { createWebHandler } from './webHandler.js';

describe('a React page in StrictMode', needs(chromiumProgram), () => {
  let browser: Browser;
  let built: BuiltPage;
  let cluster: Awaited<ReturnType<typeof startCluster>>;
  const startCluster = () => createCluster({ servers: 1, stateMachine: machines });
  beforeAll(async () => {
    built = await buildPage(
      fileURLToPath(new URL('../testSupport/journalPage.jsx', import.meta.url)),
    );
    [browser, cluster] = await Promise.all([launchChromium(), startCluster()]);
  });
  afterAll(() => Promise.all([browser?.close(), cluster?.stop()]));

  const hostOf = (server: Server) => `127.0.0.1:${(server.address() as AddressInfo).port}`;

  async function startSite(options: JournalOptions = {}) {
    const handler = createWebHandler(machines, cluster, { ...openRules, ...options });
    const requests = { open: 0 };
    const server = await serve(built.files, (request, response) => {
      requests.open++;
      response.once('close', () => requests.open--);
      handler.node(request, response);
    });
    const stop = () => server.close().closeAllConnections();
    onTestFinished(stop);
    return { server, host: hostOf(server), requests, stop };
  }

  async function newContext(): Promise<BrowserContext> {
    const context = await browser.newContext();
    context.setDefaultTimeout(hangTimeoutMs);
    onTestFinished(() => context.close());
    return context;
  }

  async function open(host: string, query: string, context?: BrowserContext): Promise<Page> {
    const page = await (context ?? (await newContext())).newPage();
    await page.goto(`http://${host}/?${query}`);
    return page;
  }

  const journalOf = (page: Page, key: string, lines: number, events = lines) =>
    page.getByRole('button', { name: `${key}: ${lines} lines, ${events} events`, exact: true });
  const writeTo = (key: string) => machines.actor(cluster, 'journal', key).execute(write('s'));

  it('shows 100 actors through one connection, reconnects, and follows a new key', async () => {
    const { server, host, requests } = await startSite();
    const page = await open(host, 'prefix=many&count=100');
    await journalOf(page, 'many99', 0).click();
    await journalOf(page, 'many99', 1).waitFor();
    await eventually(() => expect(requests.open).toBe(1));
    await page.context().setOffline(true);
    server.closeAllConnections();
    await journalOf(page, 'many99', 1).click();
    await Promise.all([writeTo('many99'), writeTo('many7'), writeTo('next7'), writeTo('next7')]);
    await page.context().setOffline(false);
    await journalOf(page, 'many99', 3).waitFor();
    await journalOf(page, 'many7', 1).waitFor();
    await page.getByRole('textbox').fill('next');
    await journalOf(page, 'next7', 2, 1).waitFor();
  });

  it('leaves connections free when it is open in seven tabs', async () => {
    const { host, requests } = await startSite();
    const context = await newContext();
    const pages: Page[] = [];
    for (let count = 0; count < 7; count++) pages.push(await open(host, 'prefix=tabs', context));
    for (const page of pages) await journalOf(page, 'tabs0', 0).waitFor();
    await journalOf(pages[6]!, 'tabs0', 0).click();
    for (const page of pages) await journalOf(page, 'tabs0', 1).waitFor();
    // Four tabs hold a long poll. All seven would keep six connections busy.
    await eventually(() => expect(requests.open).toBe(4));
  });

  it('reaches a handler of another origin only if the handler lists it', async () => {
    const [listed, unlisted] = [await startSite(), await startSite()];
    const api = await startSite({ origins: [`http://${listed.host}`] });
    const query = `prefix=origin&url=http://${api.host}/actors`;
    const outsider = await open(unlisted.host, query);
    const send = { op: 'send', machine: 'journal', key: 'origin0', id: '1', events: [write('x')] };
    const options = JSON.stringify({ method: 'POST', mode: 'no-cors', body: JSON.stringify(send) });
    await outsider.evaluate(`fetch('http://${api.host}/actors', ${options}).then(() => {})`);
    await outsider.waitForFunction('window.client.getStatus() === "reconnecting"');
    const page = await open(listed.host, query);
    await journalOf(page, 'origin0', 0).click();
    await journalOf(page, 'origin0', 1).waitFor();
  });

  it('works behind nginx with its defaults while a server dies', needs('nginx'), async () => {
    const sites = [await startSite(), await startSite()];
    const host = await startNginx(sites.map((site) => site.host));
    const page = await open(host, 'prefix=nginx&count=10');
    await journalOf(page, 'nginx3', 0).click();
    await journalOf(page, 'nginx3', 1).waitFor();
    (await eventually(() => sites.filter(({ requests }) => requests.open > 0)[0]!.stop))();
    await writeTo('nginx3');
    await journalOf(page, 'nginx3', 2).click();
    await journalOf(page, 'nginx3', 3).waitFor();
  });
});

/** Starts nginx as a load balancer with no other setting than its files. Returns its host. */
async function startNginx(upstreams: readonly string[]): Promise<string> {
  const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-nginx-'));
  const host = `127.0.0.1:${(await freePorts(1))[0]}`;
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
  const config = `daemon off; master_process off; pid nginx.pid; events {}
    http {
      access_log off; ${paths.map((name) => `${name}_temp_path ${name};`).join(' ')}
      upstream app { ${upstreams.map((upstream) => `server ${upstream};`).join(' ')} }
      server { listen ${host}; location / { proxy_pass http://app; } }
    }`;
  writeFileSync(path.join(folder, 'nginx.conf'), config);
  const child = spawn('nginx', ['-p', folder, '-c', 'nginx.conf', '-e', 'error.log']);
  onTestFinished(async () => {
    if (child.kill('SIGKILL')) await once(child, 'exit');
    rmSync(folder, { recursive: true, force: true });
  });
  await eventually(async () => expect((await fetch(`http://${host}/`)).status).toBe(200));
  return host;
}
