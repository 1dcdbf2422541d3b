/** The style sheet that is embedded in the diagram of a run, with the colours of both themes. */
import { darkPalette, lightPalette, type RunPalette } from './palette.js';

const fonts = "font-family:-apple-system,'Segoe UI',Helvetica,Arial,'DejaVu Sans',sans-serif";

/** Returns the style sheet. It avoids CSS variables, which some SVG renderers do not support. */
export function svgStyle(): string {
  const shapes = [
    `text{${fonts};font-size:12px}`,
    '.title{font-size:18px;font-weight:700}',
    '.name{font-size:14px;font-weight:700}',
    '.term{paint-order:stroke;stroke-width:3px;stroke-linejoin:round}',
    '.arrow{fill:none;stroke-width:1.1}',
    '.role{fill:none}',
    '.follower{stroke-width:4}.preCandidate{stroke-width:5}',
    '.candidate{stroke-width:6}.leader{stroke-width:9}',
    '.grid{stroke-width:1;fill:none}',
    '.fault{fill-opacity:.13}',
    '.line{fill:none;stroke-width:1.5}',
  ].join('');
  const [light, dark] = [colourRules(lightPalette), colourRules(darkPalette)];
  return `${shapes}${light}@media(prefers-color-scheme:dark){${dark}}`;
}

function colourRules(palette: RunPalette): string {
  const colourNames = (...names: (keyof RunPalette)[]) => names;
  const roles = colourNames('follower', 'preCandidate', 'candidate', 'leader');
  const fills = colourNames('paper', 'log', 'committed', 'fault', 'done', 'unknown', 'notDone');
  const strokes = colourNames('election', 'entries', 'snapshot', 'lost');
  return [
    `text{fill:${palette.ink}}`,
    `.sentence,.small{fill:${palette.muted}}`,
    `.title.broken,.said.broken,.small.broken{fill:${palette.broken}}`,
    `.entry{fill:none;stroke:${palette.broken};stroke-width:3}`,
    `.term{stroke:${palette.paper}}`,
    `.title.held{fill:${palette.held}}`,
    `.said.fault{fill:${palette.fault};fill-opacity:1}`,
    `.grid{stroke:${palette.grid}}`,
    `.line.broken{stroke:${palette.broken}}.line.fault{stroke:${palette.fault}}`,
    `.mark{fill:${palette.ink};stroke:${palette.paper}}`,
    `.stuck{stroke:${palette.broken};stroke-width:2}`,
    ...roles.map((name) => `.role.${name}{stroke:${palette[name]}}`),
    ...fills.map((name) => `rect.${name},path.${name}Area{fill:${palette[name]}}`),
    ...strokes.map((name) => `.arrow.${name}{stroke:${palette[name]}}`),
    ...strokes.map((name) => `.head.${name}{fill:${palette[name]}}`),
  ].join('');
}
