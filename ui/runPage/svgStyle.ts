/** The style sheet that is embedded in the diagram of a run, with the colours of both themes. */

const lightPalette = {
  paper: '#ffffff',
  ink: '#1e2633',
  muted: '#5b6577',
  grid: '#e3e8ef',
  follower: '#a3b0c2',
  preCandidate: '#e0b252',
  candidate: '#d97706',
  leader: '#4338ca',
  log: '#c6e3df',
  committed: '#8cc9c1',
  election: '#b06a00',
  entries: '#8592a6',
  snapshot: '#0f6b62',
  lost: '#d64545',
  fault: '#c2410c',
  broken: '#c81e1e',
  held: '#0f7a4d',
  done: '#2f9e6e',
  unknown: '#c79a1b',
  notDone: '#a3b0c2',
};

type RunPalette = typeof lightPalette;

const darkPalette: RunPalette = {
  paper: '#0d1117',
  ink: '#e6ecf3',
  muted: '#95a1b2',
  grid: '#262d37',
  follower: '#5a6678',
  preCandidate: '#b98a2e',
  candidate: '#f0a63c',
  leader: '#8f96ff',
  log: '#22484a',
  committed: '#357f7a',
  election: '#e3a448',
  entries: '#6b7789',
  snapshot: '#5fd0bf',
  lost: '#ff7b72',
  fault: '#ff9248',
  broken: '#ff6b64',
  held: '#4ecb92',
  done: '#3fb27f',
  unknown: '#d9b545',
  notDone: '#5a6678',
};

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
