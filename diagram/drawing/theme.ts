/**
 * Defines the light and dark colours of the pictures as a style sheet that is embedded in the SVG.
 * The sheet avoids CSS variables, which some SVG renderers do not support.
 */
import { textFontSize } from './drawing.js';
import type { Tone } from './textLayout.js';

/** `auto` follows the viewer's colour scheme, or is light if the renderer cannot detect it. */
export type Theme = 'light' | 'dark' | 'auto';

export const lightPalette = {
  background: '#ffffff',
  /** The fill colours of leaf states, compound states, final states and overview states. */
  state: '#ffffff',
  compound: '#f6f8fb',
  final: '#eef1f6',
  overviewState: '#eef0ff',
  border: '#8592a6',
  ruler: '#e3e8ef',
  edge: '#8592a6',
  mainEdge: '#4338ca',
  /** The fill of an active state. */
  active: '#fff3c4',
  /** The row background of a transition that was never taken. `neverEdge` colours its arrow. */
  neverTaken: '#fde8e8',
  neverEdge: '#c2410c',
  tones: {
    name: '#1e2633',
    event: '#1e2633',
    guard: '#0f6b62',
    rule: '#4b5768',
    target: '#4338ca',
    hint: '#5b6577',
    never: '#b42318',
  } satisfies Record<Tone, string>,
};

export type ChartPalette = typeof lightPalette;

export const darkPalette: ChartPalette = {
  background: '#0d1117',
  state: '#161b22',
  compound: '#11161d',
  final: '#1c222b',
  overviewState: '#1b1d3a',
  border: '#566173',
  ruler: '#272e38',
  edge: '#6b7789',
  mainEdge: '#8f96ff',
  active: '#3d3413',
  neverTaken: '#3d1a1d',
  neverEdge: '#fb923c',
  tones: {
    name: '#f0f4f9',
    event: '#e1e7ef',
    guard: '#5fd0bf',
    rule: '#a9b4c3',
    target: '#a3a9ff',
    hint: '#8b95a5',
    never: '#ff9b8f',
  },
};

const monospaceFonts =
  "ui-monospace,SFMono-Regular,Menlo,Consolas,'Liberation Mono','DejaVu Sans Mono',monospace";
const proportionalFonts =
  "-apple-system,'Segoe UI',Helvetica,Arial,'Liberation Sans','DejaVu Sans',sans-serif";

/** The line and fill colours of added, removed and changed parts in a chart of differences. */
const changeColours = {
  light: {
    added: ['#116329', '#dafbe1'],
    removed: ['#b42318', '#ffebe9'],
    changed: ['#8a5a00', '#fff8c5'],
  },
  dark: {
    added: ['#56d364', '#12261e'],
    removed: ['#ff9b8f', '#3d1a1d'],
    changed: ['#e3b341', '#342a10'],
  },
} as const;

/** Returns the style sheet. Only a chart of differences needs the rules for changes. */
export function styleOf(theme: Theme, showsChanges = false): string {
  const rulesOf = (scheme: 'light' | 'dark') => {
    const palette = scheme === 'dark' ? darkPalette : lightPalette;
    return [coloursOf(palette), ...(showsChanges ? changeRules(scheme) : [])].join('\n');
  };
  const baseRules = [
    `text{font-family:${monospaceFonts}}`,
    `.name{font-family:${proportionalFonts};font-weight:700}`,
    `.name+.hint{font-size:${textFontSize}px}`,
    '.event{font-weight:600}',
    '.label .event{font-weight:400}',
    '.edge{fill:none;stroke-width:1.3}',
    '.tag{stroke-width:.6}',
    '.step{stroke-width:1.6}',
    '.active{stroke-width:2.6}',
    '.edge.untaken{stroke-dasharray:6 5}',
    '.connector{stroke-dasharray:2 3}',
    '.never,.count{font-weight:700}',
    '.region{stroke-dasharray:7 5}',
    '.glass{opacity:.85}',
  ].join('\n');
  if (theme !== 'auto') return [baseRules, rulesOf(theme)].join('\n');
  const darkModeRules = ['@media (prefers-color-scheme:dark){', rulesOf('dark'), '}'];
  return [baseRules, rulesOf('light'), ...darkModeRules].join('\n');
}

function changeRules(scheme: 'light' | 'dark'): readonly string[] {
  return [
    ...Object.entries(changeColours[scheme]).flatMap(([change, [line, fill]]) => [
      `rect.${change}{stroke:${line};fill:${fill};stroke-width:2}`,
      `.edge.${change}{stroke:${line};stroke-width:2.2}`,
      `.head.${change},.label.${change} .event{fill:${line}}`,
    ]),
    '.removed{stroke-dasharray:6 5}',
    'rect.gap{stroke-width:.6}',
  ];
}

function coloursOf(palette: ChartPalette): string {
  const tones = Object.entries(palette.tones).map(([tone, colour]) => `.${tone}{fill:${colour}}`);
  return [
    `.paper{fill:${palette.background}}`,
    `.state{fill:${palette.state};stroke:${palette.border}}`,
    `.around{fill:${palette.compound};stroke:${palette.border}}`,
    `.connector{fill:none;stroke:${palette.border}}`,
    `.badge{fill:${palette.mainEdge}}`,
    `.count{fill:${palette.background}}`,
    `.end{fill:${palette.final};stroke:${palette.border}}`,
    `.step{fill:${palette.overviewState};stroke:${palette.mainEdge}}`,
    `.ruler{stroke:${palette.ruler}}`,
    `.edge,.tie{stroke:${palette.edge}}`,
    `.head,.dot,.knot{fill:${palette.edge}}`,
    `.tag{fill:${palette.final};stroke:${palette.edge}}`,
    `.edge.untaken{stroke:${palette.neverEdge}}`,
    `.head.untaken{fill:${palette.neverEdge}}`,
    `.gap{fill:${palette.neverTaken}}`,
    `.active{stroke:${palette.mainEdge}}`,
    `.glass{fill:${palette.compound}}`,
    `.state.active,.end.active,.step.active{fill:${palette.active}}`,
    ...tones,
  ].join('\n');
}
