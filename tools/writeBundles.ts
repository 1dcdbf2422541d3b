/** Writes the bundled files into `dist`. This is the last step of a build. */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { lazyLuaEngineFiles } from './lazyLuaEngine.js';
import { livePage } from './livePage.js';
import { pageParts, pageSources } from './pageParts.js';
import { playgroundPage } from './playgroundPage.js';

const dist = fileURLToPath(new URL('..', import.meta.url));

/** Maps each path in `dist` to a function that generates the file, given the project folder. */
const bundles: Readonly<Record<string, (project: string) => Promise<string | Uint8Array>>> = {
  'services/operations/monitoring/live/page.html.gz': async (project) =>
    gzipSync(await livePage(project)),
  'ui/playground/page.html.gz': async (project) => gzipSync(await playgroundPage(project)),
  ...lazyLuaEngineFiles,
  ...Object.fromEntries(
    Object.keys(pageSources).map((name) => [name, (project: string) => pageParts(project, name)]),
  ),
};

await Promise.all(
  Object.entries(bundles).map(async ([name, produce]) => {
    const [file, contents] = [path.join(dist, name), await produce(path.dirname(dist))];
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, contents);
  }),
);
