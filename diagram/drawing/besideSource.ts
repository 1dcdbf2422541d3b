/** Draws a chart next to its source code, with the same names in the same colours in both. */
import { type Chart, statesOf } from '../chart.js';
import { xmlText } from '../xmlText.js';

const lineHeight = 16;
const fontSize = 11.5;
/** The width of a character in the widest common monospace font. */
const letterWidth = 0.61 * fontSize;
const margin = 16;

export interface BesideSourceOptions {
  readonly title: string;
  /** The source code, shown on the left. */
  readonly source: string;
  /** The chart, which determines the colours of the names in the source. */
  readonly chart: Chart;
  /** The chart's picture, as `toSvg` draws it. */
  readonly svg: string;
}

/**
 * Returns an SVG with the source on the left and the picture on the right, scaled to fit its
 * height.
 */
export function besideSource({ title, source, chart, svg }: BesideSourceOptions): string {
  const lines = source.trimEnd().split('\n');
  const { inner, width, height } = partsOf(svg);
  const sourceHeight = lines.length * lineHeight;
  const scale = Math.min(1, sourceHeight / height);
  const sourceWidth = Math.ceil(Math.max(...lines.map(({ length }) => length)) * letterWidth);
  const left = margin + sourceWidth + margin;
  const wholeWidth = Math.ceil(left + width * scale + margin);
  const wholeHeight = Math.ceil(Math.max(sourceHeight, height * scale) + 2 * margin);
  const words = wordsOf(chart);
  const text = lines.map((line, place) => lineOf(line, place, words));
  const place = `x="${left}" y="${margin}" width="${width * scale}" height="${height * scale}"`;
  const whole = `width="${wholeWidth}" height="${wholeHeight}"`;
  const size = `viewBox="0 0 ${wholeWidth} ${wholeHeight}" ${whole}`;
  return `<svg xmlns="http://www.w3.org/2000/svg" ${size} role="img">
<title>${xmlText(title)}</title>
<rect class="paper" width="100%" height="100%"/>
<g font-size="${fontSize}">
${text.join('\n')}
</g>
<svg ${place} viewBox="0 0 ${width} ${height}">${inner}</svg>
</svg>
`;
}

/** Returns the content and size of an SVG. */
function partsOf(svg: string) {
  const match = /^<svg [^>]*viewBox="0 0 ([\d.]+) ([\d.]+)"[^>]*>([^]*)<\/svg>\s*$/u.exec(svg);
  if (match === null) throw new Error('not an SVG of a chart');
  const [, width, height, inner] = match as unknown as readonly string[];
  return { inner: inner!, width: Number(width), height: Number(height) };
}

type Words = ReadonlyMap<string, string>;

/** Maps each name in the chart to its CSS class in the picture. */
function wordsOf(chart: Chart): Words {
  const words = new Map<string, string>();
  const states = statesOf(chart);
  for (const { name, entry, exit } of states.slice(1)) {
    words.set(name, 'event');
    for (const rule of [...entry, ...exit]) words.set(rule, 'rule');
  }
  const lines = states.flatMap(({ transitions }) => transitions);
  for (const { event, guard, rules } of lines) {
    for (const rule of rules) words.set(rule, 'rule');
    if (guard !== undefined) words.set(guard, 'guard');
    words.set(event, 'event');
  }
  // States are coloured as targets, because that is how the source mostly mentions them.
  for (const target of lines.flatMap(({ targets }) => targets)) {
    words.set(target.split('.').at(-1)!, 'target');
  }
  return words;
}

function lineOf(line: string, place: number, words: Words): string {
  const y = margin + (place + 1) * lineHeight - 5;
  const comment = /^\s*(?:\/?\*)|\/\/ .*$/u.exec(line);
  const code = comment === null ? line : line.slice(0, comment.index);
  const rest = line.slice(code.length);
  const parts = code.split(/([\w.]+)/u).map((part) => {
    const kind = words.get(part) ?? words.get(part.replace(/^raft\./u, '')) ?? 'hint';
    return part === '' ? '' : `<tspan class="${kind}">${xmlText(part)}</tspan>`;
  });
  if (rest !== '') parts.push(`<tspan class="hint" font-style="italic">${xmlText(rest)}</tspan>`);
  return `<text x="${margin}" y="${y}" xml:space="preserve">${parts.join('')}</text>`;
}
