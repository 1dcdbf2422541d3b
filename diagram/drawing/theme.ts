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

export function styleOf(theme: Theme): string {
  const baseRules = [
    `text{font-family:${monospaceFonts}}`,
    `.name{font-family:${proportionalFonts};font-weight:700}`,
    `.name+.hint{font-size:${textFontSize}px}`,
    '.event{font-weight:600}',
    '.label .event{font-weight:400}',
    '.label.main .event{font-weight:600}',
    '.edge{fill:none;stroke-width:1.3}',
    '.edge.main{stroke-width:2.6}',
    '.step{stroke-width:1.6}',
    '.active{stroke-width:2.6}',
    '.edge.untaken{stroke-dasharray:6 5}',
    '.connector{stroke-dasharray:2 3}',
    '.never,.count{font-weight:700}',
    '.region{stroke-dasharray:7 5}',
    '.glass{opacity:.85}',
  ].join('\n');
  if (theme !== 'auto')
    return [baseRules, coloursOf(theme === 'dark' ? darkPalette : lightPalette)].join('\n');
  const darkModeRules = ['@media (prefers-color-scheme:dark){', coloursOf(darkPalette), '}'];
  return [baseRules, coloursOf(lightPalette), ...darkModeRules].join('\n');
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
    `.edge{stroke:${palette.edge}}`,
    `.head,.dot{fill:${palette.edge}}`,
    `.edge.main{stroke:${palette.mainEdge}}`,
    `.head.main{fill:${palette.mainEdge}}`,
    `.edge.untaken{stroke:${palette.neverEdge}}`,
    `.head.untaken{fill:${palette.neverEdge}}`,
    `.gap{fill:${palette.neverTaken}}`,
    `.active{stroke:${palette.mainEdge}}`,
    `.glass{fill:${palette.compound}}`,
    `.state.active,.end.active,.step.active{fill:${palette.active}}`,
    ...tones,
  ].join('\n');
}
