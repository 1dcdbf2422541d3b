/** Bundles the playground's page and its worker into one HTML file. */
import path from 'node:path';
import { bundle } from './bundle.js';
import { htmlPage, inlineScript, readStyles } from './htmlPage.js';

export async function playgroundPage(project: string): Promise<string> {
  const file = (name: string) => path.join(project, name);
  const [script, worker] = await Promise.all([
    bundle(file('ui/playground/browser/main.tsx'), 'browser'),
    bundle(file('properties/search/playground/browser/worker.ts'), 'browser'),
  ]);
  const style = readStyles(project, [
    'ui/components/theme.css',
    'ui/playground/browser/playground.css',
  ]);
  const body = `<!-- Includes Preact, XState and jsonc-parser (MIT licence),
and RxJS (Apache licence 2.0). -->
<p id="loading">Starting the servers… This page needs JavaScript.</p>
<div id="app"></div>
<script id="worker" type="text/plain">${inlineScript(worker)}</script>`;
  return htmlPage({
    title: 'raftchart playground',
    style,
    body,
    script,
    allow: 'worker-src blob:',
  });
}
