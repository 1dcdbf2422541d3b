/**
 * `npm run docs`: builds the manual as a static site in `tools/site/.build/site`, with VitePress.
 *
 * The site mirrors the repository: `docs/a/b.md` is served as `docs/a/b.html`, and unchanged as
 * Markdown. `pages.ts` collects the pages, `contents.ts` reads the navigation from the table of
 * contents, and `deadLinks.ts` checks the result. `.vitepress/config.js` connects them.
 *
 * The site is a package of its own, so that the ordinary `npm ci` does not install VitePress. This
 * file is plain JavaScript because it runs before that package is installed.
 */
import { execSync } from 'node:child_process';
import { statSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { buildCheckout } from '../buildCheckout.js';

/** Installs the dependencies of the site, unless they are newer than its lock file. */
function install() {
  const installed = statSync('node_modules/.package-lock.json', { throwIfNoEntry: false });
  if (installed !== undefined && installed.mtimeMs >= statSync('package-lock.json').mtimeMs) return;
  execSync('npm ci --prefix . --ignore-scripts', { stdio: 'inherit' });
}

try {
  const { values } = parseArgs({ options: { base: { type: 'string', default: '/' } } });
  if (!/^[\w./~-]*$/u.test(values.base)) {
    throw new Error(`--base must be a path such as /raftchart/, but is ${values.base}`);
  }
  process.env.SITE_BASE = path.posix.join('/', values.base, '/');
  process.chdir(import.meta.dirname);
  if (!buildCheckout()) throw new Error('the playground needs a build of the package');
  install();
  const { build } = await import('vitepress');
  // The configuration has no option for the temporary folder, which an interrupted build leaves.
  const onAfterConfigResolve = (config) => void (config.tempDir = path.resolve('.build/temp'));
  await build('.', { onAfterConfigResolve });
  console.log(`The site is in tools/site/.build/site, to be served at ${process.env.SITE_BASE}`);
} catch (error) {
  console.error(`The site was not built: ${error.message}`);
  process.exitCode = 1;
}
