/** Drives Chromium for the tests of pages. A console error or an outside request fails the test. */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import process from 'node:process';
import {
  type Browser,
  type BrowserContextOptions,
  type ConsoleMessage,
  chromium,
  type Page,
  type Request,
} from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { hangTimeoutMs } from '../../testSupport/eventually.js';
import { type Program } from '../../testSupport/programs.js';

/** The headless shell is Chromium without its user interface, and takes less processor time. */
export const chromiumPath =
  process.env['CHROMIUM'] ??
  ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome']
    .map((name) => `/usr/bin/${name}`)
    .find((file) => existsSync(file)) ??
  '/usr/bin/chromium';

export const chromiumProgram: Program = {
  name: 'Chromium',
  isInstalled: existsSync(chromiumPath),
};

export function launchChromium(): Promise<Browser> {
  // Without a GPU, emulating one takes far more processor time than drawing in software.
  const args = ['--no-sandbox', '--disable-gpu', '--disable-gpu-rasterization'];
  return chromium.launch({ executablePath: chromiumPath, args });
}

type PageOptions = BrowserContextOptions & { readonly peers?: readonly string[] };

const desktop = { width: 1_280, height: 720 };

async function newPage(browser: Browser, options: BrowserContextOptions): Promise<Page> {
  const context = await browser.newContext({ viewport: desktop, ...options });
  context.setDefaultTimeout(hangTimeoutMs);
  return context.newPage();
}

/**
 * Opens a page for the current test. The page may load only from the origin or file of `url`, and
 * from the origins in `peers`, which may be down.
 */
export async function openPage(
  browser: Browser,
  url: string,
  { peers = [], ...options }: PageOptions = {},
): Promise<Page> {
  const page = await newPage(browser, options);
  watchForProblems(page, url, peers);
  onTestFinished(() => page.context().close());
  await page.goto(url);
  return page;
}

/** A tab that tests use in turn. That is much cheaper than a renderer process for each test. */
export class SharedPage {
  readonly #page: Promise<Page>;

  constructor(browser: Browser, options: BrowserContextOptions = {}) {
    this.#page = newPage(browser, options);
  }

  /** Loads `url` afresh for the current test, with the same checks as {@link openPage}. */
  async open(
    url: string,
    { viewport, colorScheme = 'light' }: Pick<PageOptions, 'viewport' | 'colorScheme'> = {},
  ): Promise<Page> {
    const page = await this.#page;
    await page.setViewportSize(viewport ?? desktop);
    await page.emulateMedia({ colorScheme });
    watchForProblems(page, url, []);
    // A URL that differs only in its fragment would not load the document again.
    if (page.url().split('#', 1)[0] !== url.split('#', 1)[0]) await page.goto(url);
    else {
      await page.evaluate(`history.replaceState(null, '', ${JSON.stringify(url)})`);
      await page.reload();
    }
    return page;
  }
}

/** Makes the current test fail if the page logs an error or requests anything from elsewhere. */
function watchForProblems(page: Page, url: string, peers: readonly string[]): void {
  const problems: string[] = [];
  const own = url.startsWith('file:') ? url.split('#', 1)[0]! : `${new URL(url).origin}/`;
  const isPeer = (target: string) => peers.some((peer) => target.startsWith(`${peer}/`));
  const onConsole = (message: ConsoleMessage) => {
    const isPeerDown = isPeer(message.location().url) && message.text().includes('ERR_CONNECTION_');
    if (message.type() === 'error' && !isPeerDown) problems.push(message.text());
  };
  const onError = (error: Error) => void problems.push(error.stack ?? error.message);
  const onRequest = (request: Request) => {
    const isOwn = [own, 'blob:', 'data:'].some((prefix) => request.url().startsWith(prefix));
    if (!isOwn && !isPeer(request.url())) problems.push(`request to ${request.url()}`);
  };
  page.on('console', onConsole).on('pageerror', onError).context().on('request', onRequest);
  onTestFinished(() => {
    page.off('console', onConsole).off('pageerror', onError).context().off('request', onRequest);
    expect(problems).toEqual([]);
  });
}

/** Returns what axe-core finds on the page or within a selector, one line for each element. */
export async function axeFindings(page: Page, selector = 'html'): Promise<string[]> {
  const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
  if (await page.evaluate('typeof axe === "undefined"')) await page.evaluate(axe);
  const context = selector === 'html' ? 'document' : JSON.stringify(selector);
  return page.evaluate(`axe.run(${context}, { resultTypes: ['violations'] }).then((results) =>
    results.violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => id + ': ' + html)))`);
}
