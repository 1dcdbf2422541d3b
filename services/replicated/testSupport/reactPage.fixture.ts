/**
 * Test fixture: builds a page with Vite, as a user would, and opens it in a real browser. It uses
 * React's development build, whose StrictMode mounts everything twice.
 */
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { build, createLogger } from 'vite';
import { hangTimeoutMs } from '../../../testSupport/eventually.js';
import { launchChromium } from '../../../ui/testSupport/browser.fixture.js';

export interface BuiltPage {
  /** The content to serve, by URL path. */
  readonly files: ReadonlyMap<string, string | Uint8Array>;
  /** All scripts, concatenated. */
  readonly code: string;
  /** Vite's build warnings. */
  readonly warnings: readonly string[];
}

/** Builds a page in memory, from a folder with an index.html or from a single script. */
export async function buildPage(source: string): Promise<BuiltPage> {
  const isScript = source.endsWith('x');
  const warnings: string[] = [];
  const customLogger = createLogger('silent');
  const warn = (line: string) => void warnings.push(line);
  Object.assign(customLogger, { warn, warnOnce: warn });
  const built = await build({
    root: isScript ? path.dirname(source) : source,
    configFile: false,
    logLevel: 'silent',
    customLogger,
    define: { 'process.env.NODE_ENV': '"development"' },
    build: {
      write: false,
      minify: false,
      ...(isScript && { rolldownOptions: { input: source } }),
    },
  });
  if (!('output' in built)) throw new Error('expected a single build output from Vite');
  const files = new Map<string, string | Uint8Array>();
  let code = '';
  for (const file of built.output) {
    files.set(`/${file.fileName}`, file.type === 'chunk' ? file.code : file.source);
    if (file.type !== 'chunk') continue;
    code += file.code;
    if (isScript && file.isEntry) files.set('/index.html', pageOf(file.fileName));
  }
  return { files, code, warnings };
}

function pageOf(script: string): string {
  return `<!doctype html><link rel="icon" href="data:,"><div id="page"></div>
<script type="module" src="/${script}"></script>`;
}

export interface OpenPage {
  readonly page: Page;
  /** Console warnings, console errors and uncaught exceptions. */
  readonly problems: readonly string[];
  close(): Promise<void>;
}

/** Opens a page in a new browser. */
export async function openPage({ files }: BuiltPage, query = ''): Promise<OpenPage> {
  const server = await serve(files);
  const { port } = server.address() as AddressInfo;
  let browser: Browser | undefined;
  const close = async () => {
    await browser?.close();
    await new Promise((resolve) => server.close(resolve));
  };
  try {
    browser = await launchChromium();
    const page = await browser.newPage();
    page.setDefaultTimeout(hangTimeoutMs);
    const problems: string[] = [];
    page.on('pageerror', (error) => problems.push(String(error)));
    page.on('console', (message) => {
      if (['warning', 'error'].includes(message.type())) problems.push(message.text());
    });
    await page.goto(`http://127.0.0.1:${port}/${query}`);
    return { page, problems, close };
  } catch (error) {
    await close();
    throw error;
  }
}

const contentTypes: Readonly<Record<string, string>> = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
};

/** Serves a page on a free port. `actors` handles the path `/actors`. */
export function serve(files: BuiltPage['files'], actors?: RequestListener): Promise<Server> {
  const server = createServer((request, response) => {
    if (request.url === '/actors' && actors !== undefined) return actors(request, response);
    const { pathname } = new URL(request.url ?? '/', 'http://localhost');
    const name = pathname === '/' ? '/index.html' : pathname;
    const content = files.get(name);
    const type = contentTypes[path.extname(name)] ?? 'application/octet-stream';
    response.writeHead(content === undefined ? 404 : 200, { 'content-type': type });
    response.end(content);
  });
  return new Promise((resolve) => {
    server.listen(0, '127.0.0.1', () => resolve(server));
  });
}
