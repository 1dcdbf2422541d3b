/** Bundles the live view's page into one HTML file. */
import path from 'node:path';
import { bundle } from './bundle.js';
import { htmlPage, readStyles } from './htmlPage.js';

export async function livePage(project: string): Promise<string> {
  const style = readStyles(project, [
    'ui/components/theme.css',
    'ui/liveView/browser/live.css',
    'ui/liveView/browser/console/console.css',
  ]);
  return htmlPage({
    title: 'raftchart live view',
    style,
    body: `<!-- Includes Preact (MIT licence). -->
<noscript>This page needs JavaScript.</noscript>
<div id="app"></div>`,
    script: await bundle(path.join(project, 'ui/liveView/browser/main.tsx'), 'browser'),
    // Allow connections to any host, because the peers' addresses are known only at run time.
    allow: 'connect-src http: https:',
  });
}
