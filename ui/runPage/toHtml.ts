/**
 * Renders a run as a self-contained HTML page: the verdict, then an interactive timeline. The
 * script and styles (`browser/`) are inlined, and the page makes no network requests.
 */

import { assertKnownOptions, type KnownOptions } from '../../machines/basics/knownOptions.js';
import type { Film } from '../../sim/analysis/runRecording.js';
import { pageScript, pageStyle } from './pageParts.js';
import { type PageOptions, type PageRun, pageRun } from './runViewModel.js';
import { escapeXml } from './svgText.js';

const knownPageOptions: KnownOptions<PageOptions> = { command: true, futures: true };

/** Returns the HTML page of a run. */
export function toHtml(film: Film, options: PageOptions = {}): string {
  assertKnownOptions('toHtml', options, knownPageOptions);
  return pageHtml(pageRun(film, options));
}

/** Returns the HTML page of a run's view model. */
export function pageHtml(run: PageRun): string {
  return [
    '<!doctype html>',
    '<html lang="en">',
    '<head>',
    '<meta charset="utf-8">',
    '<meta name="viewport" content="width=device-width, initial-scale=1">',
    // Keeps browsers from requesting a favicon.
    '<link rel="icon" href="data:,">',
    `<title>${escapeXml(verdictText(run))} - raftchart</title>`,
    `<style>${pageStyle}</style>`,
    '</head>',
    '<body>',
    ...header(run),
    '<noscript><p>The timeline requires JavaScript.</p></noscript>',
    '<main></main>',
    `<script type="application/json" id="run">${escapeForScript(JSON.stringify(run))}</script>`,
    `<script type="module">/* Includes Preact (MIT licence). */\n${pageScript}</script>`,
    '</body>',
    '</html>',
    '',
  ].join('\n');
}

/** Escapes `<`, so that the JSON cannot close its script element or open a comment. */
function escapeForScript(json: string): string {
  return json.replaceAll('<', '\\u003c');
}

function verdictText({ violation }: PageRun): string {
  return violation === undefined ? 'All invariants held' : `${violation.law} is violated`;
}

function header(run: PageRun): string[] {
  const { violation, command, schedule, explanation } = run;
  const kind = violation === undefined ? 'held' : 'broken';
  const place = run.wrongResult === undefined ? 'by' : 'in a result for';
  const violationHtml = violation && [
    `<p>Invariant: ${escapeXml(violation.sentence)}</p>`,
    `<p>Violated at ${violation.at} ms ${place} ${escapeXml(violation.server)}: ` +
      `${escapeXml(violation.detail)}</p>`,
  ];
  // Do not show the explanation twice: it may already be the detail of a linearizability violation.
  const showsExplanation = explanation !== undefined && violation?.detail !== explanation;
  return [
    '<header>',
    `<h1 class="${kind}">${escapeXml(verdictText(run))}</h1>`,
    ...(violationHtml ?? []),
    ...wrongStepHtml(run),
    ...(showsExplanation
      ? [`<p>The history is not linearizable: ${escapeXml(explanation)}</p>`]
      : []),
    `<p class="muted small">${escapeXml(runStatisticsText(run))}</p>`,
    ...(command === undefined ? [] : copyableCommand('command', command)),
    '<details><summary>Schedule</summary>',
    `<pre id="schedule" tabindex="0">${escapeXml(schedule)}</pre>`,
    '<button type="button" data-copies="schedule">Copy the schedule</button>',
    '</details>',
    '</header>',
  ];
}

function wrongStepHtml({ wrongStep, events }: PageRun): string[] {
  if (wrongStep === undefined) return [];
  const { event, detail, rule } = wrongStep;
  return [
    `<p><b>First wrong step</b>, at ${events[event]!.at} ms: ${escapeXml(detail)}</p>`,
    `<p>${escapeXml(rule)}</p>`,
  ];
}

function copyableCommand(id: string, command: string): string[] {
  return [
    `<p class="row">To replay: <code id="${id}">${escapeXml(command)}</code>`,
    `<button type="button" data-copies="${id}">Copy</button></p>`,
  ];
}

function countText(count: number, noun: string): string {
  return `${count.toLocaleString('en-US')} ${noun}${count === 1 ? '' : 's'}`;
}

function runStatisticsText({
  seed,
  lanes,
  bars,
  bands,
  endMs,
  events,
  deliveredCount,
  digest,
  linearization,
  charts,
}: PageRun): string {
  const verdictTexts = {
    linearizable: 'linearizable',
    violated: 'not linearizable',
    undecided: 'linearizability undecided',
  };
  return [
    countText(lanes.length, charts ? 'node' : 'server'),
    `seed ${seed}`,
    `${Math.round(endMs * 1_000) / 1_000} virtual ms`,
    `${countText(deliveredCount, 'event')} (${events.length.toLocaleString('en-US')} in the trace)`,
    countText(bands.length, 'fault'),
    ...(bars.length === 0 ? [] : [countText(bars.length, 'request')]),
    ...(linearization === undefined || bars.length === 0 ? [] : [verdictTexts[linearization]]),
    `digest ${digest}`,
  ].join(' · ');
}
