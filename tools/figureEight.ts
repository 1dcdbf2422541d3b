/**
 * Draws how the search finds Figure 8 of the paper, for the README; `npm run diagrams` runs it. A
 * leader that commits an entry of an older term because a majority holds it is put back, schedules
 * are drawn at random until a law is broken, and what is left of that schedule is drawn. A test
 * fails when the committed picture is not what this draws.
 */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import type { ServerId } from '../machines/entry.js';
import { allLaws } from '../properties/laws/allLaws.js';
import { allMutants } from '../properties/mutants/allMutants.js';
import { type Found, search } from '../properties/search/assertLaws.js';
import { filmCase } from '../properties/search/filmCase.js';
import { deeds } from '../sim/faults/deed.js';
import type { FaultWindow } from '../sim/faults/fault.js';
import type { Law } from '../sim/law.js';
import { type LogMark, toSvg } from '../sim/page/toSvg.js';

/** Where it is, from the project folder. */
export const figureEightPath = path.join('docs', 'pictures', 'figure-eight.svg');

const drawn = { servers: [3, 3], faults: ['isolate', 'partition', 'crash'], seed: 2 } as const;

const { machine } = allMutants.find(({ id }) => id === 'B16')!;

/** The picture, and how many runs it took to find. */
export function figureEight(): { readonly svg: string; readonly runs: number } {
  const { found, runs } = search({ ...drawn, machine: machine!, runs: 1_000, failuresMax: 1 });
  return { svg: pictureOf(found!, runs), runs };
}

/** What was found in so many runs, with the entry that is lost in red. */
function pictureOf(found: Found, runs: number): string {
  const { violation, case: one } = found;
  const [, index, term] = /without entry (\d+) of term (\d+)/u.exec(violation.detail)!;
  const holders = new Holders(Number(index), Number(term));
  const film = filmCase(one, { machine: machine!, laws: [holders.law, ...allLaws] });
  const marks = holders.marks(violation.at, `entry ${index} of term ${term}`);
  return toSvg(film, undefined, { marks, notes: notesOf(found, runs) });
}

/** From when to when which servers have an entry. */
class Holders {
  readonly law: Law;
  readonly #since = new Map<ServerId, number>();
  readonly #spans: { server: ServerId; from: number; to: number }[] = [];

  constructor(index: number, term: number) {
    this.law = {
      name: 'Holders',
      sentence: 'It is written down who has an entry.',
      watch: () => ({
        sometimes: {},
        step: (server, { event, after }) => {
          const at = event?.atMs ?? 0;
          const holds = after.context.log.termAt(index) === term;
          const since = this.#since.get(server);
          if (holds && since === undefined) this.#since.set(server, at);
          if (holds || since === undefined) return undefined;
          this.#since.delete(server);
          this.#spans.push({ server, from: since, to: at });
          return undefined;
        },
      }),
    };
  }

  marks(to: number, said: string): readonly LogMark[] {
    const open = [...this.#since].map(([server, from]) => ({ server, from, to }));
    return [...this.#spans, ...open].map((span) => ({ ...span, said }));
  }
}

function notesOf({ case: { schedule } }: Found, runs: number): readonly string[] {
  const { windows, load } = schedule;
  const requests = load.length === 1 ? 'one request' : `${load.length} requests`;
  const faults = `${windows.length} faults`;
  return [
    `Run ${runs} of a random search broke the law. This is left of it: ${faults}, ${requests}.`,
    ...[
      ...windows.map((window) => [window.at, windowText(window)] as const),
      ...load.map(({ at }) => [at, 'a client adds a number'] as const),
    ]
      .toSorted(([one], [other]) => one - other)
      .map(([at, said]) => `${at} ms:  ${said}`),
  ];
}

/** Whom a fault means, in words. */
const targets: Readonly<Record<string, string>> = {
  leader: 'the leader',
  elected: 'whoever is elected next',
  committer: 'whoever commits next',
};

function windowText({ when, ...window }: FaultWindow): string {
  const text = faultText(window);
  return when === undefined
    ? text
    : `${text}, as soon as ${deeds[when].replace(/^it\b/u, 'a server')}`;
}

function faultText({ dur, fault }: FaultWindow): string {
  if (fault.kind === 'partition') {
    const side = fault.side
      .filter((number) => number < drawn.servers[0])
      .map((number) => `s${number + 1}`);
    return `cut off ${side.join(' and ')}, for ${dur} ms`;
  }
  const { kind, server } = fault as { readonly kind: string; readonly server: string };
  return `${kind} ${targets[server] ?? server}, for ${dur} ms`;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  writeFileSync(figureEightPath, figureEight().svg);
  console.log(figureEightPath);
}
