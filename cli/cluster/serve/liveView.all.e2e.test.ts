import { once } from 'node:events';
import { get, type OutgoingHttpHeaders } from 'node:http';
import process from 'node:process';
import { Redis } from 'ioredis';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../../testSupport/eventually.js';
import { needs } from '../../../testSupport/programs.js';
import {
  axeFindings,
  chromiumProgram,
  launchChromium,
  openPage,
} from '../../../ui/testSupport/browser.fixture.js';
import { freeBasePort, freePorts } from '../../freePorts.js';
import { liveViewPortOffset, raftPortOffset } from '../../optionValues.js';
import { TempWorkspace } from '../../testSupport/commandRun.fixture.js';

const token = 'a-token-of-the-tests';
let workspace: TempWorkspace;
let browser: Browser | undefined;
beforeEach(() => void (workspace = new TempWorkspace()));
afterEach(() => workspace.remove());
afterAll(() => browser?.close());

async function open(url: string, peers: readonly string[] = []): Promise<Page> {
  browser ??= await launchChromium();
  return openPage(browser, url, { peers });
}

const shows = (page: Page, selector: string, pattern: RegExp) =>
  eventually(async () => expect(await page.locator(selector).innerText()).toMatch(pattern));

/** Checks both themes and widths. Keeps pictures if `SCREENSHOTS` names a folder. */
async function expectAccessible(page: Page, name: string): Promise<void> {
  for (const [colorScheme, width] of [
    ['dark', 390],
    ['light', 1_440],
  ] as const) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 900 });
    await page.waitForSelector(`[data-theme=${colorScheme}]`);
    expect(await axeFindings(page)).toEqual([]);
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(width);
    const folder = process.env['SCREENSHOTS'];
    if (folder) await page.screenshot({ path: `${folder}/${name}-${width}.png`, fullPage: true });
  }
}

async function statusOf(port: number, path: string, headers: OutgoingHttpHeaders = {}) {
  const [response] = await once(get({ host: '127.0.0.1', port, path, headers }), 'response');
  response.destroy();
  return response.statusCode as number;
}

describe('the live view', () => {
  it(
    'shows the next leader after kill -9 of the one it came from',
    needs(chromiumProgram),
    async () => {
      const ports = await freePorts(9);
      const addresses = ports.map((port) => `127.0.0.1:${port}`);
      const servers = [0, 1, 2].map((n) => `s${n + 1}=${addresses[n]}`).join();
      const runs = [0, 1, 2].map((n) =>
        workspace.run(
          'serve',
          '--bootstrap',
          `--id=s${n + 1}`,
          `--data=s${n + 1}`,
          `--servers=${servers}`,
          '--groups=2',
          `--redis=${addresses[3 + n]}`,
          `--http=${addresses[6 + n]}`,
        ),
      );
      const origins = addresses.slice(6).map((address) => `http://${address}`);
      let leader = -1;
      await eventually(async () => {
        const metrics = origins.map(async (it) => (await fetch(`${it}/metrics`)).text());
        leader = (await Promise.all(metrics)).findIndex((it) => /is_leader.*"main"\} 1/u.test(it));
        expect(leader).not.toBe(-1);
      });
      const page = await open(`${origins[leader]}/`, origins);
      await shows(page, 'h1', /^Serving\. Can lose 1 more server\.$/u);
      await shows(page, 'header p', new RegExp(`^The view of s${leader + 1} at`, 'u'));
      await shows(page, 'table[aria-label=Groups]', /main\/2\s+serving\s+s\d\s+1\s+8,192/u);
      const redis = new Redis(ports[3 + leader]!).on('error', () => {});
      onTestFinished(() => redis.disconnect());
      await eventually(async () => {
        await redis.set('secret-key', 'secret-value');
        expect(await page.locator('.graph').first().innerText()).toMatch(/writes\s+[1-9]/u);
      });
      expect(await page.content()).not.toContain('secret-');

      // These keys are in slots of main. At this rate, each delays the next slots by minutes.
      for (const key of ['b', 'c', 'f', 'g', 'j', 'k']) await redis.set(key, 'x'.repeat(300_000));
      const connect = `--connect=${addresses.slice(3, 6).join()}`;
      workspace.run('shards', 'move', '0-8191', 'main/2', '--rate=1kb', connect);
      await shows(page, 'table[aria-label=Moves]', /main\s+main\/2\s+[\d,]+\s+waiting/u);

      await runs[leader]!.kill('SIGKILL');
      await shows(page, 'h1', /^Serving\. Can lose no more servers\.$/u);
      await shows(page, '.servers', new RegExp(`s${leader + 1}\\s+silent for`, 'u'));
      await shows(page, '.servers', new RegExp(`s[^${leader + 1}]\\s+leader`, 'u'));
      await page.getByRole('button', { name: 'main/2' }).press('Enter');
      await shows(page, '.ring h2', /main\/2, term/u);
      await expectAccessible(page, 'cluster');

      const viewer = Number(/view of s(\d)/u.exec(await page.locator('header p').innerText())![1]);
      await runs.find((_, n) => n !== leader && n !== viewer - 1)!.kill('SIGKILL');
      await shows(page, 'h1', new RegExp(`^Not serving: s${viewer}`, 'u'));
      await page.close();
    },
  );

  it(
    'shows the charts of replicated actors, and a silent server',
    needs(chromiumProgram),
    async () => {
      const [port] = await freePorts(1);
      const run = workspace.runScript(
        new URL('../../../fixtures/liveViewApp.fixture.js', import.meta.url).pathname,
        `${port}`,
      );
      await run.printed(/listening/u);
      const page = await open(`http://127.0.0.1:${port}/raft/`);
      await page
        .getByRole('img', { name: /order: 30 in cart, 12 in paying, 12 in paying\.card/u })
        .waitFor();
      await shows(page, 'table[aria-label="Failed instances"]', /fuse\s+<b>key<\/b>\s+.*exploded/u);
      await shows(page, 'h1', /Can lose 2 more servers/u);
      await expectAccessible(page, 'actors');
      run.signal('SIGSTOP');
      await shows(page, 'h1', /s5 are silent/u);
      await expectAccessible(page, 'silent');
      run.signal('SIGCONT');
      await shows(page, 'h1', /^Serving/u);
      await page.close();
    },
  );

  it(
    'shows three statecharts elect a leader after a plain start',
    needs(chromiumProgram),
    async () => {
      const offsets = [0, raftPortOffset, liveViewPortOffset];
      const port = await freeBasePort(offsets.flatMap((it) => [it, it + 1, it + 2]));
      const run = workspace.run('start', `--port=${port}`);
      const [, url] = await run.printed(/^raftchart: live view at (\S+)\n[^]*all servers are up/u);
      const [, election] = await run.printed(/npx raftchart (transfer --connect \S+)/u);
      const origins = [1, 2].map((n) => `http://127.0.0.1:${port + liveViewPortOffset + n}`);
      const page = await open(url!, origins);
      const charts = (role: string) =>
        page.getByRole('img', { name: new RegExp(`^Statechart of s\\d: ${role}$`, 'u') });
      const settledLeader = () =>
        eventually(async () => {
          expect([await charts('leader').count(), await charts('follower').count()]).toEqual([
            1, 2,
          ]);
          return charts('leader').getAttribute('aria-label');
        });
      const first = await settledLeader();
      expect(await workspace.run(...election!.split(' ')).ended).toBe(0);
      await eventually(async () => expect(await settledLeader()).not.toBe(first));
      await page.close();
    },
  );

  it('takes its token and hosts from start, and leaves the probes open', async () => {
    const port = await freeBasePort([0, 100, 200]);
    const http = port + 200;
    const args = ['start', '--servers=1', `--port=${port}`, `--http=127.0.0.1:${http}`];
    const weak = workspace.run(...args, '--http-token=guessable');
    expect(await weak.ended).not.toBe(0);
    expect(weak.stderr).toMatch(/--http-token needs at least 16/u);
    const open = workspace.run(...args, `--http-token=${token}`);
    expect(await open.ended).toBe(1);
    expect(open.stderr).toContain('its Raft port and its Redis port would demand none');
    workspace.run(...args, `--http-token=${token}`, '--http-hosts=db.example', '--password=p');
    await eventually(async () => expect(await statusOf(http, '/ready')).toBe(200));
    expect(await statusOf(http, '/')).toBe(401);
    expect(await statusOf(http, `/?token=${token}`, { host: 'db.example' })).toBe(200);
    expect(await statusOf(http, `/?token=${token}`, { host: 'other.example' })).toBe(403);
    expect(await statusOf(http, '/metrics', { host: 'other.example' })).toBe(200);
  });
});
