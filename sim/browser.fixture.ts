/** Drives Chromium for the tests of pages. A console error or an outside request fails the test. */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import process from 'node:process';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { hangTimeoutMs } from '../properties/support/eventually.js';

const executablePath = process.env['CHROMIUM'] ?? '/usr/bin/chromium';

export const hasChromium = existsSync(executablePath);

export function launchChromium(): Promise<Browser> {
  return chromium.launch({ executablePath, args: ['--no-sandbox'] });
}

/**
 * Opens a page for the current test. The page may load only from the origin or file of `url`, and
 * from the origins in `peers`, which may be down.
 */
export async function openPage(
  browser: Browser,
  url: string,
  { peers = [], ...options }: BrowserContextOptions & { readonly peers?: readonly string[] } = {},
): Promise<Page> {
  const context = await browser.newContext({ viewport: { width: 1_440, height: 900 }, ...options });
  context.setDefaultTimeout(hangTimeoutMs);
  const page = await context.newPage();
  const problems: string[] = [];
  const own = url.startsWith('file:') ? url.split('#', 1)[0]! : `${new URL(url).origin}/`;
  const isPeer = (target: string) => peers.some((peer) => target.startsWith(`${peer}/`));
  page.on('console', (message) => {
    const isPeerDown = isPeer(message.location().url) && message.text().includes('ERR_CONNECTION_');
    if (message.type() === 'error' && !isPeerDown) problems.push(message.text());
  });
  page.on('pageerror', (error) => problems.push(error.stack ?? error.message));
  context.on('request', (request) => {
    const isOwn = [own, 'blob:', 'data:'].some((prefix) => request.url().startsWith(prefix));
    if (!isOwn && !isPeer(request.url())) problems.push(`request to ${request.url()}`);
  });
  onTestFinished(async () => {
    await context.close();
    expect(problems).toEqual([]);
  });
  await page.goto(url);
  return page;
}

/** Returns what axe-core finds on the page, one line for each element. */
export async function axeFindings(page: Page): Promise<string[]> {
  const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
  if (await page.evaluate('typeof axe === "undefined"')) await page.evaluate(axe);
  return page.evaluate(`axe.run({ resultTypes: ['violations'] }).then(({ violations }) =>
    violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => id + ': ' + html)))`);
}
