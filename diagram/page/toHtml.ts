/** Writes a chart as one offline HTML page: the picture, and a script to explore it. */

import { assertKnownOptions } from '../../machines/basics/knownOptions.js';
import type { Chart } from '../chart.js';
import { uniqueNames } from '../descriptions.js';
import { chooseLayout } from '../drawing/chooseLayout.js';
import { withSharedTargets } from '../drawing/sharedTargets.js';
import { svgOf } from '../drawing/svg.js';
import { knownPictureOptions, type PictureOptions } from '../drawing/toSvg.js';
import { escapeXml } from '../escaping.js';
import { pageScript, pageStyle } from './pageParts.js';

/**
 * Returns an HTML page in which the user can pan, zoom, search, collapse states and step through
 * events. It loads nothing from the network. Rejects if `elkjs` is needed but not installed.
 */
export async function toHtml(chart: Chart, options: PictureOptions = {}): Promise<string> {
  assertKnownOptions('toHtml', options, knownPictureOptions);
  const { title = chart.name, theme = 'auto' } = options;
  const picture = svgOf(await chooseLayout(chart, options), title, theme, chart);
  const drawn = options.allArrows ? chart : withSharedTargets(chart);
  const data = JSON.stringify({ chart: drawn, names: [...uniqueNames(chart)] }).replaceAll(
    '<',
    '\\u003c',
  );
  const policy = "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'";
  return `<!doctype html>
<html lang="en" style="color-scheme:${theme === 'auto' ? 'light dark' : theme}">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width,initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<title>${escapeXml(title)}</title>
<style>${pageStyle}</style>
</head>
<body>
<header>
<h1>${escapeXml(title)}</h1>
<input id="search" type="search" placeholder="Search states and events" aria-label="Search">
<output id="found"></output>
<button id="zoomOut" aria-label="Zoom out">−</button>
<button id="zoomIn" aria-label="Zoom in">+</button>
<button id="fit">Fit</button>
<button id="collapseAll">Collapse all</button>
<button id="expandAll">Expand all</button>
</header>
<main id="view" tabindex="0" aria-label="Statechart. Arrow keys move it, plus and minus zoom.">
${picture}</main>
<aside>
<h2>Active</h2>
<p id="active" aria-live="polite"></p>
<h2>Events</h2>
<div id="events"></div>
<p class="note">No guard or action runs here. Choose the guard that holds.</p>
<button id="undo">Undo</button>
<button id="restart">Restart</button>
</aside>
<script id="chart" type="application/json">${data}</script>
<script type="module">${pageScript}</script>
</body>
</html>
`;
}
