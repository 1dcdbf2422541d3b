/** The heading of the diagram of a run: the verdict and the legend. */
import type { PageRun } from './pageRun.js';
import { text, textWidth, wrapText } from './svgText.js';

/** The horizontal extent of the heading, in px. */
export interface HeadlineBounds {
  readonly left: number;
  readonly right: number;
}

const lineHeight = 18;
/** The detail of a violation may contain user values of any length, so it is cut to two lines. */
const detailLinesMax = 2;

/** Summarizes the result of a run. */
export function summary({ violation, seed, endMs }: PageRun): string {
  const verdict = violation === undefined ? 'All invariants held' : `Violated: ${violation.law}`;
  return `${verdict}; seed ${seed}, ${Math.round(endMs)} virtual ms`;
}

/** Draws the verdict and, for a violation, the invariant's statement and the detail. */
export function headline(run: PageRun, { left, right }: HeadlineBounds) {
  const { violation } = run;
  const textLine = (kind: string, line: string, row: number) =>
    `<text class="${kind}" x="${left}" y="${30 + (row + 1) * lineHeight}">${text(line)}</text>`;
  if (violation === undefined) {
    const title = `<text class="title held" x="${left}" y="28">${text(summary(run))}</text>`;
    return { shapes: [title], bottom: 36 };
  }
  const verdict = `${violation.law} is violated`;
  const sentence = wrapText(violation.sentence, right - left);
  const detail = truncateLines(wrapText(violationDetail(violation), right - left));
  return {
    shapes: [
      `<text class="title broken" x="${left}" y="28">${text(verdict)}</text>`,
      ...sentence.map((line, row) => textLine('sentence', line, row)),
      ...detail.map((line, row) => textLine('said broken', line, sentence.length + row)),
    ],
    bottom: 36 + (sentence.length + detail.length) * lineHeight,
  };
}

function violationDetail({ at, server, detail }: NonNullable<PageRun['violation']>): string {
  return `At ${Math.round(at * 10) / 10} ms ${server}: ${detail}`;
}

function truncateLines(lines: readonly string[]): readonly string[] {
  if (lines.length <= detailLinesMax) return lines;
  return [...lines.slice(0, detailLinesMax - 1), `${lines[detailLinesMax - 1]} ...`];
}

/** Draws the legend of roles, logs and the given kinds of messages, in one row. */
export function legend(kinds: ReadonlySet<string>, { left }: HeadlineBounds, y: number): string[] {
  const roles = ['follower', 'preCandidate', 'candidate', 'leader'];
  const entries: (readonly [said: string, sign: (x: number) => string])[] = [
    ...roles.map((role) => {
      return [role, (x: number) => `<path class="role ${role}" d="M${x} ${y - 4}h16"/>`] as const;
    }),
    ['log', (x) => `<rect class="log" x="${x}" y="${y - 10}" width="16" height="11"/>`],
    ['committed', (x) => `<rect class="committed" x="${x}" y="${y - 10}" width="16" height="11"/>`],
    ...(['election', 'entries', 'snapshot', 'lost'] as const)
      .filter((kind) => kinds.has(kind))
      .map((kind) => [kind, (x: number) => messageSymbol(kind, x, y - 4)] as const),
  ];
  let x = left;
  return entries.flatMap(([label, drawSymbol]) => {
    const shapes = [drawSymbol(x), `<text class="small" x="${x + 21}" y="${y}">${label}</text>`];
    x = Math.round(x + 21 + textWidth(label) + 14);
    return shapes;
  });
}

function messageSymbol(kind: string, x: number, y: number): string {
  const line = `<path class="arrow ${kind}" d="M${x} ${y}h13`;
  if (kind === 'lost') return `${line}m-3 -3l6 6m0 -6l-6 6"/>`;
  return `${line}"/><path class="head ${kind}" d="M${x + 16} ${y}l-5 -2.6v5.2z"/>`;
}
