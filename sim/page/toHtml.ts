/**
 * Renders a run as a self-contained HTML page: the verdict, then an interactive timeline. The
 * script and styles (`browser/`) are inlined, and the page makes no network requests.
 */

import { pageScript, pageStyle } from './pageParts.js';
import { customProperties, darkPalette, lightPalette } from './palette.js';
import type { Film } from './runRecording.js';
import { type PageOptions, type PageRun, pageRun } from './runViewModel.js';
import { escapeXml } from './svgText.js';

/** Returns the HTML page of a run. */
export function toHtml(film: Film, options: PageOptions = {}): string {
  const run = pageRun(film, options);
  return [
    '<!doctype html>',
    '<html lang="en">',
    '<head>',
    '<meta charset="utf-8">',
    '<meta name="viewport" content="width=device-width, initial-scale=1">',
    // Keeps browsers from requesting a favicon.
    '<link rel="icon" href="data:,">',
    `<title>${escapeXml(verdictText(run))} - raftchart</title>`,
    `<style>\n${themeStyles()}\n${pageStyle}</style>`,
    '</head>',
    '<body>',
    ...header(run),
    ...toolbar(run),
    ...timeline(run),
    ...keyTable(),
    `<script type="application/json" id="run">${escapeForScript(JSON.stringify(run))}</script>`,
    `<script type="module">\n${pageScript}</script>`,
    '</body>',
    '</html>',
    '',
  ].join('\n');
}

/** Escapes `<`, so that the JSON cannot close its script element or open a comment. */
function escapeForScript(json: string): string {
  return json.replaceAll('<', '\\u003c');
}

/** Returns the CSS of both themes. The system selects one, unless the theme button is used. */
function themeStyles(): string {
  const [lightProperties, darkProperties] = [
    customProperties(lightPalette),
    customProperties(darkPalette),
  ];
  return [
    `:root{color-scheme:light;${lightProperties}}`,
    '@media (prefers-color-scheme:dark){',
    `:root:not([data-theme=light]){color-scheme:dark;${darkProperties}}`,
    '}',
    `:root[data-theme=dark]{color-scheme:dark;${darkProperties}}`,
  ].join('\n');
}

function verdictText({ violation }: PageRun): string {
  return violation === undefined ? 'All invariants held' : `${violation.law} is violated`;
}

function header(run: PageRun): string[] {
  const { violation, command, schedule, explanation } = run;
  const kind = violation === undefined ? 'held' : 'broken';
  const violationHtml = violation && [
    `<p class="sentence">Invariant: ${escapeXml(violation.sentence)}</p>`,
    `<p id="where">Violated at ${violation.at} ms by ${escapeXml(violation.server)}: ` +
      `${escapeXml(violation.detail)} </p>`,
  ];
  // Do not show the explanation twice: it may already be the detail of a linearizability violation.
  const showsExplanation = explanation !== undefined && violation?.detail !== explanation;
  return [
    '<header>',
    `<h1 class="${kind}">${escapeXml(verdictText(run))}</h1>`,
    ...(violationHtml ?? []),
    ...(showsExplanation
      ? [`<p>The history is not linearizable: ${escapeXml(explanation)}</p>`]
      : []),
    `<p class="facts">${escapeXml(runStatisticsText(run))}</p>`,
    ...(command === undefined ? [] : copyableCommand('command', command)),
    '<details><summary>Schedule</summary>',
    `<pre id="schedule" tabindex="0">${escapeXml(schedule)}</pre>`,
    '<button type="button" data-copies="schedule">Copy the schedule</button>',
    '</details>',
    '</header>',
  ];
}

function copyableCommand(id: string, command: string): string[] {
  return [
    `<p class="again">To replay: <code id="${id}">${escapeXml(command)}</code>`,
    `<button type="button" data-copies="${id}">Copy</button></p>`,
  ];
}

function runStatisticsText({
  seed,
  lanes,
  bars,
  bands,
  endMs,
  events,
  digest,
  linearization,
}: PageRun): string {
  const verdictTexts = {
    linearizable: 'linearizable (dots mark the linearization points)',
    violated: 'not linearizable',
    undecided: 'linearizability undecided',
  };
  return [
    `${lanes.length} servers`,
    `seed ${seed}`,
    `${Math.round(endMs * 1_000) / 1_000} virtual ms`,
    `${events.length} events`,
    `${bands.length} faults`,
    `${bars.length} requests`,
    ...(linearization === undefined || bars.length === 0 ? [] : [verdictTexts[linearization]]),
    `digest ${digest}`,
  ].join(' · ');
}

function toolbar({ futures }: PageRun): string[] {
  const legendColours = [
    'follower',
    'preCandidate',
    'candidate',
    'leader',
    'log',
    'committed',
    'fault',
  ];
  const legend = legendColours.map(
    (name) => `<span><i style="--tone:var(--${name})"></i>${name}</span>`,
  );
  const forksLegend = '<span><i style="--tone:var(--broken)"></i>failing forks</span>';
  return [
    '<div class="tools" role="search">',
    '<input id="search" type="search" placeholder="Search ( / )" aria-label="Search events">',
    '<output id="found" for="search"></output>',
    '<button id="theme" type="button">Toggle theme</button>',
    '<button id="help" type="button">Keys ( ? )</button>',
    `<div class="legend">${[...legend, ...(futures ? [forksLegend] : [])].join('')}</div>`,
    '</div>',
  ];
}

function timeline({ events, futures }: PageRun): string[] {
  const range = `aria-valuemin="1" aria-valuemax="${events.length}"`;
  const forks = futures === undefined ? '' : `, with the failure rate of ${futures.of} forks`;
  return [
    '<main>',
    '<section id="stage" aria-label="The run">',
    `<canvas id="map" role="img" aria-label="Overview of the run${forks}"></canvas>`,
    `<canvas id="lanes" tabindex="0" role="slider" aria-label="The event at the cursor" ${range}>`,
    '</canvas>',
    '<div id="tip" hidden></div>',
    '<noscript><p>The timeline requires JavaScript.</p></noscript>',
    '</section>',
    '<aside id="panel" aria-label="The event at the cursor" tabindex="0"></aside>',
    '</main>',
  ];
}

const keyDescriptions: readonly (readonly [keys: string, what: string])[] = [
  ['← →', 'previous or next event'],
  ['Shift ← →', 'previous or next leadership change or fault'],
  ['↑ ↓', 'previous or next event on the same server'],
  ['c', 'go to the cause'],
  ['b', 'go to the violation'],
  ['Home End', 'first or last event'],
  ['+ -', 'zoom in or out (also the mouse wheel)'],
  ['0', 'show the whole run'],
  ['/', 'search; Enter or n for the next match, N for the previous'],
  ['t', 'toggle the theme'],
  ['?', 'show this list'],
];

function keyTable(): string[] {
  const rows = keyDescriptions.map(([keys, description]) => {
    const keyCaps = keys.split(' ').map((key) => `<kbd>${escapeXml(key)}</kbd>`);
    return `<tr><th>${keyCaps.join(' ')}</th><td>${escapeXml(description)}</td></tr>`;
  });
  return [
    '<dialog id="keys" aria-label="Keys"><h2>Keys</h2>',
    `<table><tbody>${rows.join('')}</tbody></table>`,
    '<p>Zoom in to see the messages that changed nothing.</p>',
    '<form method="dialog"><button>Close</button></form></dialog>',
  ];
}
