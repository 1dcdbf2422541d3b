/** Tests `raftchart playground`, and its page in Chromium. */
import { spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { deflateRawSync } from 'node:zlib';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../testSupport/eventually.js';
import { needs } from '../../testSupport/programs.js';
import { initialScenario } from '../../ui/playground/edits.js';
import { lessons } from '../../ui/playground/lessons.js';
import {
  axeFindings,
  chromiumProgram,
  launchChromium,
  openPage,
  SharedPage,
} from '../../ui/testSupport/browser.fixture.js';
import { staleDiskSchedule } from '../../ui/testSupport/pageFilms.fixture.js';

const main = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url));
const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-playground-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const raftchart = (...args: string[]) =>
  spawnSync(process.execPath, [main, ...args], { encoding: 'utf8' });

const fragmentOf = (text: string) => `#v=1&schedule=${deflateRawSync(text).toString('base64url')}`;

/** Starts the server for the current test, and checks at its end that Ctrl-C stops it cleanly. */
async function serve(): Promise<string> {
  const server = spawn(process.execPath, [main, 'playground', '--port', '0']);
  onTestFinished(async () => {
    server.kill('SIGINT');
    expect(await once(server, 'exit')).toEqual([0, null]);
  });
  return /http\S+/u.exec(String(await once(server.stdout, 'data')))![0];
}

/** The beginning of the page's first run. Every edit simulates a run again, so this saves time. */
const shortRun = `${fragmentOf(
  JSON.stringify({
    ...initialScenario.schedule,
    seed: initialScenario.seed,
    forMs: 1_900,
    load: initialScenario.schedule.load.filter(({ at }) => at < 1_900),
  }),
)}&at=720`;

const badLinks = [
  ['#nonsense', 'it holds no schedule'],
  ['#v=2&schedule=AA', 'its version is unknown'],
  [fragmentOf(JSON.stringify(initialScenario)).slice(0, -20), 'damaged or cut short'],
  [fragmentOf(' '.repeat(5_000_000)), 'larger than 512 KiB'],
  [fragmentOf(randomBytes(9_000).toString('hex')), 'longer than 8000 characters'],
  [fragmentOf('{"servers":3,"<img src=x>":1}'), '<img src=x>'],
] as const;

describe('raftchart playground', () => {
  it('serves one page of at most 250 kB, and nothing else', async () => {
    const url = await serve();
    const response = await fetch(url);
    expect(Number(response.headers.get('content-length'))).toBeLessThan(250_000);
    expect(await response.text()).toContain('<title>raftchart playground</title>');
    expect((await fetch(`${url}package.json`)).status).toBe(404);
    expect((await fetch(url, { method: 'POST' })).status).toBe(405);
  });

  it('says why it cannot listen or write', async () => {
    const { port } = new URL(await serve());
    expect(raftchart('playground', '--port', port).stderr).toContain('that port is already in use');
    expect(raftchart('playground', '--out', folder).stderr).toContain('it is a folder');
  });

  it('has a replay that rejects a bad link with the reason', () => {
    for (const [fragment, reason] of badLinks.slice(2, 4)) {
      const { status, stderr } = raftchart('replay', `file:///playground.html${fragment}`);
      expect([status, stderr]).toEqual([2, expect.stringContaining(reason)]);
    }
  });
});

describe('the playground’s page', needs(chromiumProgram), () => {
  const file = path.join(folder, 'playground.html');
  let browser: Browser;
  let tab: SharedPage;
  beforeAll(async () => {
    expect(raftchart('playground', '--out', file).status).toBe(0);
    browser = await launchChromium();
    tab = new SharedPage(browser, { reducedMotion: 'reduce', offline: true });
  });
  afterAll(() => browser.close());

  const settled = (page: Page) => page.waitForSelector('main[aria-busy=false]');
  const button = (page: Page, name: string | RegExp) => page.getByRole('button', { name }).first();
  const shows = (page: Page, text: string | RegExp) => page.getByText(text).first().waitFor();
  const seek = (page: Page, ms: number) => page.getByRole('slider').last().fill(String(ms));
  const region = (page: Page, name: string) => page.getByRole('region', { name }).innerText();

  /** Opens the offline file. With reduced motion, the page starts paused. */
  async function open(fragment = shortRun, options?: Parameters<SharedPage['open']>[1]) {
    const page = await tab.open(pathToFileURL(file).href + fragment, options);
    await settled(page);
    return page;
  }

  async function click(page: Page, ...names: (string | RegExp)[]): Promise<void> {
    for (const name of names) {
      await button(page, name).click();
      await settled(page);
    }
  }

  it('runs on arrival, and elects another leader after one click', async () => {
    const page = await openPage(browser, await serve());
    await button(page, /^S1, leader/u).waitFor();
    expect(await page.getByRole('button', { name: /^S\d, follower/u }).count()).toBe(4);
    await click(page, 'Kill the leader');
    await page.getByLabel('Speed').selectOption('real time');
    await button(page, /^S[2-5], leader/u).waitFor();
  });

  it('shows faults as pending, and says that it simulates, until the worker responds', async () => {
    const page = await open();
    const status = page.getByRole('status', { name: 'Simulator' });
    const faults = page.getByRole('group', { name: 'Active faults' });
    expect(await status.textContent()).toBe('');
    // Hold back the requests to the worker, so that the test does not depend on its speed.
    await page.evaluate(`{
      const post = Worker.prototype.postMessage;
      Worker.prototype.postMessage = function (request) {
        window.release = () => post.call(this, request);
      };
    }`);
    for (const name of ['Kill the leader', /^Pause$/u, /^S3,/u]) await button(page, name).click();
    expect(await status.textContent()).toBe('Simulating: S1 killed, S3 paused…');
    expect(await faults.textContent()).toBe('S1 killed (pending)S3 paused (pending)');
    expect(await button(page, /^S1,/u).getAttribute('aria-label')).toMatch(/pending: killed$/u);
    expect(await axeFindings(page)).toEqual([]);
    await page.evaluate('release()');
    await settled(page);
    expect(await status.textContent()).toBe('');
    expect(await faults.textContent()).toBe('S1 killed ✕S3 paused ✕');
    expect(await page.getByText('pending').count()).toBe(0);
  });

  it('shares a run whose digest is the same in a fresh page and in Node', async () => {
    const page = await open();
    await click(page, /^Drop$/u, / from S1 to S2/u, /^Cut$/u, 'One way', /^S3,/u, /^S1,/u);
    await click(page, /^Clock$/u, /^S4,/u, /^Members$/u, 'Add a server', /^Write$/u, /^S1,/u);
    await click(page, /^Disk$/u, 'Flip a bit', /^S5,/u, 'Kill the leader', 'Share');
    const digest = await page.locator('dialog code').first().innerText();
    const saving = page.waitForEvent('download');
    await click(page, 'Download');
    const saved = await (await saving).path();
    const { windows, deviations } = JSON.parse(readFileSync(saved, 'utf8'));
    expect([windows.length, deviations.length]).toEqual([5, 1]);
    await eventually(async () => expect(await page.getByLabel('Link').inputValue()).not.toBe(''));
    const link = await page.getByLabel('Link').inputValue();
    for (const source of [saved, link]) {
      expect(raftchart('replay', source).stdout).toContain(`digest ${digest}`);
    }
    const logs = await region(page, 'Logs');
    await open(new URL(link).hash);
    expect(await region(page, 'Logs')).toBe(logs);
    await click(page, 'Share');
    await shows(page, digest);
  });

  it('forks at a change in the past, by keyboard alone', async () => {
    const page = await open();
    const press = async (...keys: string[]) => {
      for (const key of keys) await page.keyboard.press(key).then(() => settled(page));
    };
    await press('ArrowRight', 'ArrowRight');
    const before = await page.locator('.step dl').innerText();
    expect(before).toContain('clientRequest');
    await press('Shift+ArrowRight', 'Shift+ArrowRight', 'Shift+ArrowLeft');
    await button(page, /^Pause$/u).press('Enter');
    await button(page, /^S2,/u).press('Enter');
    await button(page, /^S2, paused/u).waitFor();
    await page.getByLabel('Fork', { exact: true }).selectOption('Fork A');
    await button(page, /^S2, follower/u).waitFor();
    await page.getByLabel('Fork', { exact: true }).selectOption({ index: 1 });
    await button(page, /^S2, paused/u).waitFor();
    await seek(page, 720);
    await press('ArrowRight', 'ArrowRight');
    expect(await page.locator('.step dl').innerText()).toBe(before);
  });

  it('plays on Space after a click on a server, and kills the leader on a capital K', async () => {
    const page = await open();
    await click(page, /^Cut$/u, 'Isolate', /^S3,/u);
    await page.keyboard.press('K');
    await button(page, 'S1 killed: end').waitFor();
    await page.keyboard.press('Space');
    await button(page, 'Pause the run').waitFor();
    await button(page, 'S3 isolated: end').waitFor();
  });

  it('makes one fault of two clicks that come before the simulator responds', async () => {
    const page = await open();
    await button(page, 'Kill the leader').evaluate((element) => {
      element.click();
      element.click();
    });
    await button(page, 'S1 killed: end').waitFor();
    await click(page, 'S1 killed: end');
    await shows(page, 'No fault is active.');
    await click(page, 'Share');
    const saving = page.waitForEvent('download');
    await click(page, 'Download');
    expect(JSON.parse(readFileSync(await (await saving).path(), 'utf8')).windows).toHaveLength(1);
  });

  it('keeps the user’s forks through a lesson and a search, until Start over', async () => {
    const page = await open();
    const forks = page.getByLabel('Fork', { exact: true });
    await click(page, 'Kill the leader', 'Take a lesson');
    await click(page, /^Pause$/u, /^S2,/u);
    await button(page, 'S2 paused: end').waitFor();
    await click(page, /^Next$/u);
    await shows(page, 'Step 2 of');
    await shows(page, 'No fault is active.');
    expect(await forks.getByRole('option').count()).toBe(4);
    await page.getByLabel('Known bug').selectOption('B8');
    await click(page, 'Search');
    await shows(page, /Write lost/u);
    expect(await forks.getByRole('option').count()).toBe(5);
    await forks.selectOption({ index: 1 });
    await settled(page);
    await seek(page, 800);
    await button(page, 'S1 killed: end').waitFor();
    await click(page, 'Help', 'Start over');
    await forks.waitFor({ state: 'detached' });
  });

  it('says that a tool has no effect after a failure has ended the run', async () => {
    const page = await open(fragmentOf(JSON.stringify({ ...staleDiskSchedule, seed: 1 })));
    await page.keyboard.press('End');
    await click(page, /^Pause$/u, /^S2,/u);
    await page.getByRole('alert').getByText('The run has ended.').waitFor();
  });

  it('keeps the chips of many faults inside their card', async () => {
    const windows = [0, 1, 2, 3, 4].flatMap((server) => [
      { at: 20, dur: 900, fault: { kind: 'slowDisk', server, extraMs: 1 } },
      { at: 20, dur: 900, fault: { kind: 'drift', server, percent: 1 } },
    ]);
    const page = await open(
      `${fragmentOf(JSON.stringify({ servers: 5, forMs: 200, windows }))}&at=50`,
    );
    const faults = page.getByRole('group', { name: 'Active faults' });
    expect(await faults.getByRole('button').count()).toBe(10);
    expect(await faults.evaluate((list) => list.scrollWidth - list.clientWidth)).toBe(0);
  });

  it('cuts the links that the pointer is dragged across', async () => {
    // The coordinates below fit this size.
    const page = await open(shortRun, { viewport: { width: 1_440, height: 900 } });
    const { x, y, width, height } = (await button(page, /^S1,/u).boundingBox())!;
    await page.mouse.move(x - 70, y + height + 16);
    await page.mouse.down();
    await page.mouse.move(x + width + 70, y + height + 16);
    await page.mouse.up();
    await settled(page);
    for (const peer of [2, 3, 4, 5]) await shows(page, `S1 ↔ S${peer} cut`);
  });

  it('gives a message for a bad link, and stays usable', async () => {
    const page = await open(badLinks[0][0]);
    for (const [fragment, reason] of badLinks) {
      if (fragment !== badLinks[0][0]) await page.evaluate(`location.hash = '${fragment}'`);
      await page.getByRole('alert').getByText(reason).waitFor();
    }
    await click(page, 'Dismiss', 'Kill the leader');
    await shows(page, 'S1 killed');
  });

  it('plays all lessons', async () => {
    const page = await open();
    await click(page, 'Take a lesson');
    for (const { title, ask, say } of lessons.flatMap(({ steps }) => steps)) {
      await shows(page, title);
      if (ask !== undefined) await click(page, new RegExp(`^${ask.choices[ask.answer]}$`, 'u'));
      await shows(page, ask ? `Right. ${say}` : say);
      await page.locator('.lesson .primary').dispatchEvent('click');
    }
    await shows(page, 'Try to break it');
  });

  it('finds and shrinks a lost write once a bug is on', async () => {
    const page = await open(shortRun, { colorScheme: 'dark' });
    await page.getByLabel('Known bug').selectOption('B8');
    await click(page, 'Search');
    await shows(page, /Write lost/u);
    await shows(page, /shrunk from \d+ faults and requests to 6\./u);
    await button(page, /✗ .*violated/u).waitFor();
    expect(await axeFindings(page)).toEqual([]);
    await page.getByLabel('Known bug').selectOption('');
    await button(page, /invariants hold/u).waitFor();
  });

  it('passes axe-core with faults, messages and dialogs', async () => {
    const page = await open();
    await click(page, /^Cut$/u, /^S2,/u, /^S3,/u, /^Kill$/u, /^S4,/u, /^Delay$/u);
    expect(await axeFindings(page)).toEqual([]);
    for (const name of ['Share', 'Help', /invariants/u]) {
      await click(page, name);
      expect(await axeFindings(page, 'dialog')).toEqual([]);
      await page.keyboard.press('Escape');
    }
  });

  it('fits a phone', async () => {
    const page = await open('#lesson=figure-8', { viewport: { width: 360, height: 740 } });
    await click(page, 'Break…');
    expect(await axeFindings(page)).toEqual([]);
    await click(page, /^Kill$/u, /^S3,/u);
    await shows(page, 'S3 killed');
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(360);
  });

  it('draws 10,000 events with a bounded number of canvas calls', async () => {
    const load = Array.from({ length: 500 }, (_, n) => ({ at: n * 50, client: n % 3, command: 1 }));
    const page = await open(fragmentOf(JSON.stringify({ servers: 5, load })));
    await shows(page, /event \d+ of [1-4]\d,\d{3}/u);
    await click(page, /heartbeats/u);
    for (let n = 0; n < 5; n++) await page.keyboard.press('-');
    await page.evaluate(`for (const name of ['stroke', 'fill', 'fillRect', 'fillText']) {
      const original = CanvasRenderingContext2D.prototype[name];
      window.calls = 0;
      CanvasRenderingContext2D.prototype[name] = function (...args) {
        window.calls++;
        original.apply(this, args);
      };
    }`);
    await seek(page, 20_000);
    const calls = await page.evaluate<number>('calls');
    expect(calls).toBeGreaterThan(100);
    expect(calls).toBeLessThan(2_500);
  });
});
