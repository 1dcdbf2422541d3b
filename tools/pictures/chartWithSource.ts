/** Draws a chart next to its source code, with each name in the same colour in both. */

import { type Chart, statesOf } from '../../diagram/chart.js';
import { escapeXml } from '../../diagram/escaping.js';
import { maxOf } from '../../machines/basics/arrays.js';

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

/** Returns an SVG with the source on the left and the scaled picture on the right. */
export function drawBesideSource({ title, source, chart, svg }: BesideSourceOptions): string {
  const lines = source.trimEnd().split('\n');
  const { inner: svgContent, width, height } = parseSvg(svg);
  const sourceHeight = lines.length * lineHeight;
  const scale = Math.min(1, sourceHeight / height);
  const sourceWidth = Math.ceil(maxOf(lines.map(({ length }) => length)) * letterWidth);
  const pictureLeft = margin + sourceWidth + margin;
  const totalWidth = Math.ceil(pictureLeft + width * scale + margin);
  const totalHeight = Math.ceil(Math.max(sourceHeight, height * scale) + 2 * margin);
  const classes = classesOf(chart);
  const textElements = lines.map((line, index) => highlightLine(line, index, classes));
  const scaledSize = `width="${width * scale}" height="${height * scale}"`;
  const position = `x="${pictureLeft}" y="${margin}" ${scaledSize}`;
  const dimensions = `width="${totalWidth}" height="${totalHeight}"`;
  const size = `viewBox="0 0 ${totalWidth} ${totalHeight}" ${dimensions}`;
  return `<svg xmlns="http://www.w3.org/2000/svg" ${size} role="img">
<title>${escapeXml(title)}</title>
<rect class="paper" width="100%" height="100%"/>
<g font-size="${fontSize}">
${textElements.join('\n')}
</g>
<svg ${position} viewBox="0 0 ${width} ${height}">${svgContent}</svg>
</svg>
`;
}

function parseSvg(svg: string) {
  const match = /^<svg [^>]*viewBox="0 0 ([\d.]+) ([\d.]+)"[^>]*>([^]*)<\/svg>\s*$/u.exec(svg);
  if (match === null) throw new Error('not an SVG of a chart');
  const [, width, height, svgContent] = match as unknown as readonly string[];
  return { inner: svgContent!, width: Number(width), height: Number(height) };
}

type ClassesByName = ReadonlyMap<string, string>;

/** Maps each name in the chart to its CSS class in the picture. */
function classesOf(chart: Chart): ClassesByName {
  const classes = new Map<string, string>();
  const states = statesOf(chart);
  for (const { name, entry, exit } of states.slice(1)) {
    classes.set(name, 'event');
    for (const rule of [...entry, ...exit]) classes.set(rule, 'rule');
  }
  const transitions = states.flatMap(({ transitions }) => transitions);
  for (const { event, guard, rules } of transitions) {
    for (const rule of rules) classes.set(rule, 'rule');
    if (guard !== undefined) classes.set(guard, 'guard');
    classes.set(event, 'event');
  }
  // State names get the colour of transition targets, their most common use in the source.
  for (const target of transitions.flatMap(({ targets }) => targets)) {
    classes.set(target.split('.').at(-1)!, 'target');
  }
  return classes;
}

function highlightLine(line: string, index: number, classes: ClassesByName): string {
  const y = margin + (index + 1) * lineHeight - 5;
  const comment = /^\s*(?:\/?\*)|\/\/ .*$/u.exec(line);
  const code = comment === null ? line : line.slice(0, comment.index);
  const commentText = line.slice(code.length);
  const parts = code.split(/([\w.]+)/u).map((part) => {
    const cssClass = classes.get(part) ?? classes.get(part.replace(/^raft\./u, '')) ?? 'hint';
    return part === '' ? '' : `<tspan class="${cssClass}">${escapeXml(part)}</tspan>`;
  });
  if (commentText !== '')
    parts.push(`<tspan class="hint" font-style="italic">${escapeXml(commentText)}</tspan>`);
  return `<text x="${margin}" y="${y}" xml:space="preserve">${parts.join('')}</text>`;
}
