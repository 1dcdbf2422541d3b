/** Runs the approval app as three server processes, and uses it from windows of a real browser. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { freeBasePort } from '../../cli/freePorts.js';
import { eventually, hangTimeoutMs } from '../../properties/testSupport/eventually.js';
import { needs } from '../../properties/testSupport/programs.js';
import {
  browserProgram,
  launchBrowser,
} from '../../services/replicated/testSupport/reactPage.fixture.js';

const program = fileURLToPath(new URL('../../examples/approval/main.js', import.meta.url));

interface Demo {
  readonly servers: readonly { readonly role: string; readonly pid: number }[];
  readonly payouts: readonly { readonly cents: number; readonly requests: number }[];
}

describe('the approval app', needs(browserProgram), () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await launchBrowser();
  });
  afterAll(() => browser?.close());

  async function startApp(...flags: readonly string[]) {
    const port = await freeBasePort([0, 1, 2, 3, 4, 5, 6]);
    const { NODE_OPTIONS: _, NODE_ENV: __, ...env } = process.env;
    const args = [program, `--port=${port}`, '--remind-ms=1000', '--restart-ms=500', ...flags];
    const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'ignore', 'inherit'] });
    const context = await browser.newContext();
    context.setDefaultTimeout(hangTimeoutMs);
    const errors: Error[] = [];
    onTestFinished(async () => {
      await context.close();
      if (child.kill()) await once(child, 'exit');
    });
    const origin = `http://127.0.0.1:${port}`;
    const demo = async () => (await (await fetch(`${origin}/demo`)).json()) as Demo;
    const leaderPid = () =>
      eventually(async () => (await demo()).servers.find(({ role }) => role === 'leader')!.pid);
    await leaderPid();
    async function open(user: string): Promise<Page> {
      const page = await context.newPage();
      page.on('pageerror', (error) => errors.push(error));
      await page.goto(`${origin}/?user=${user}`);
      return page;
    }
    const killLeader = async () => process.kill(await leaderPid(), 'SIGKILL');
    return { origin, demo, open, killLeader, errors };
  }

  async function submit(page: Page, title: string, amount: string): Promise<void> {
    await page.getByLabel('Purpose').fill(title);
    await page.getByLabel('Amount').fill(amount);
    await page.getByRole('button', { name: 'Submit' }).click();
    await page.getByRole('article', { name: title }).waitFor();
  }

  async function historyOf(page: Page, title: string, state: string): Promise<readonly string[]> {
    const expense = page.getByRole('article', { name: title });
    await expense.locator('.badge', { hasText: state }).waitFor();
    return expense.locator('li span').allTextContents();
  }

  it('pays once, although leaders are killed during the review and the payout', async () => {
    // The bank never responds to the first request, so the second kill interrupts the payout.
    const app = await startApp('--deadline-ms=3600000', '--bank-ms=3600000');
    const [ann, reviewer] = [await app.open('ann'), await app.open('max')];
    await submit(ann, 'Conference', '840');
    await reviewer.getByRole('alert').filter({ hasText: 'Reminder' }).waitFor();
    expect(await ann.getByRole('article').textContent()).toContain('DE00');
    expect(await reviewer.getByRole('article').textContent()).not.toContain('DE00');

    await app.killLeader();
    await reviewer.getByRole('button', { name: 'Approve' }).click();
    await ann.getByText(/Waiting for finance, reminded/u).waitFor();
    await reviewer.getByRole('link', { name: 'Fay' }).click();
    await reviewer.getByRole('button', { name: 'Approve' }).click();
    await eventually(async () => expect((await app.demo()).payouts).toHaveLength(1));
    await app.killLeader();

    const history = [
      'Submitted by Ann',
      'Approved by Max',
      'Approved by Fay',
      'Paid, receipt R-1001',
    ];
    for (const page of [ann, reviewer]) {
      expect(await historyOf(page, 'Conference', 'Paid')).toEqual(history);
    }
    const { payouts } = await app.demo();
    expect(payouts).toMatchObject([{ cents: 84_000 }]);
    expect(payouts[0]!.requests).toBeGreaterThan(1);

    await submit(ann, '<b>Taxi</b>', '30');
    await reviewer.getByRole('link', { name: 'Max' }).click();
    await reviewer.getByRole('button', { name: 'Reject' }).click();
    expect(await historyOf(ann, '<b>Taxi</b>', 'Rejected')).toContain('Rejected by Max');
    expect(app.errors).toEqual([]);

    const html = await (await fetch(app.origin)).text();
    const script = await (await fetch(app.origin + /src="([^"]+)"/u.exec(html)![1])).text();
    expect(script).toContain('demo-user');
    expect(script).not.toMatch(/BANK_KEY|idempotency-key|review\.asked/u);
  });

  it('lets an expense expire at its deadline, although the leader is killed', async () => {
    const app = await startApp('--deadline-ms=2500');
    const ann = await app.open('ann');
    await submit(ann, 'Lunch', '12.50');
    await app.killLeader();
    const history = await historyOf(ann, 'Lunch', 'Expired');
    expect(history).toEqual(['Submitted by Ann', 'The deadline passed']);
    expect((await app.demo()).payouts).toEqual([]);
  });
});
