/**
 * Draws the manual's picture of how the search finds the bug in Figure 8 of the Raft paper. The
 * injected bug is a leader that commits an entry of an older term because a majority has it. The
 * search runs random schedules until an invariant is violated, and the picture shows the shrunk
 * schedule. `npm run diagrams` runs this script, and a test fails if the committed picture is out
 * of date.
 */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import type { ServerId } from '../../machines/state/entry.js';
import { allMutants } from '../../properties/evidence/mutants/allMutants.js';
import { allLaws } from '../../properties/laws/allLaws.js';
import { type Found, search } from '../../properties/search/assertLaws.js';
import { recordCase } from '../../properties/search/recordCase.js';
import type { FaultWindow } from '../../sim/faults/fault.js';
import { triggerDescriptions } from '../../sim/faults/trigger.js';
import type { Law } from '../../sim/law.js';
import { type LogMark, toSvg } from '../../ui/runPage/toSvg.js';

export const figureEightPath = path.join('docs', 'pictures', 'figure-eight.svg');

const searchOptions = { seed: 1 } as const;

const { machine } = allMutants.find(({ id }) => id === 'B16')!;

/** Returns the picture, and the number of runs that the search needed. */
export function figureEight(): { readonly svg: string; readonly runs: number } {
  const { found, runs } = search({
    ...searchOptions,
    machine: machine!,
    runs: 1_000,
    failuresMax: 1,
  });
  return { svg: pictureOf(found!, runs), runs };
}

/** Draws the failing run that the search found, with the lost committed entry in red. */
function pictureOf(found: Found, runs: number): string {
  const { violation, case: testCase } = found;
  const [, index, term] = /without entry (\d+) of term (\d+)/u.exec(violation.detail)!;
  const holders = new EntryHolderTracker(Number(index), Number(term));
  const film = recordCase(testCase, { machine: machine!, laws: [holders.law, ...allLaws] });
  const marks = holders.marks(violation.at, `entry ${index} of term ${term}`);
  return toSvg(film, undefined, { marks, notes: notesOf(found, runs) });
}

/** Records the time intervals during which each server's log contains a given entry. */
class EntryHolderTracker {
  readonly law: Law;
  readonly #heldSinceMs = new Map<ServerId, number>();
  readonly #spans: { server: ServerId; from: number; to: number }[] = [];

  constructor(index: number, term: number) {
    this.law = {
      name: 'Holders',
      sentence: 'Records which servers have the entry.',
      watch: () => ({
        sometimes: {},
        step: (server, { event, after }) => {
          const atMs = event?.atMs ?? 0;
          const hasEntry = after.context.log.termAt(index) === term;
          const sinceMs = this.#heldSinceMs.get(server);
          if (hasEntry && sinceMs === undefined) this.#heldSinceMs.set(server, atMs);
          if (hasEntry || sinceMs === undefined) return undefined;
          this.#heldSinceMs.delete(server);
          this.#spans.push({ server, from: sinceMs, to: atMs });
          return undefined;
        },
      }),
    };
  }

  marks(to: number, label: string): readonly LogMark[] {
    const openSpans = [...this.#heldSinceMs].map(([server, from]) => ({ server, from, to }));
    return [...this.#spans, ...openSpans].map((span) => ({ ...span, said: label }));
  }
}

function notesOf({ case: { schedule } }: Found, runs: number): readonly string[] {
  const { windows, load } = schedule;
  const requests = load.length === 1 ? 'one request' : `${load.length} requests`;
  const faults = `${windows.length} faults`;
  return [
    `Run ${runs} of a random search violated the invariant. Shrunk to ${faults}, ${requests}:`,
    ...[
      ...windows.map((window) => [window.at, describeWindow(window)] as const),
      ...load.map(({ at: atMs }) => [atMs, 'a client adds a number'] as const),
    ]
      .toSorted(([a], [b]) => a - b)
      .map(([atMs, label]) => `${atMs} ms:  ${label}`),
  ];
}

const targetDescriptions: Readonly<Record<string, string>> = {
  leader: 'the leader',
  elected: 'the next server to be elected',
  committer: 'the next server to commit',
};

function describeWindow({ when, ...window }: FaultWindow): string {
  const text = describeFault(window);
  return when === undefined
    ? text
    : `${text}, as soon as ${triggerDescriptions[when].replace(/^it\b/u, 'a server')}`;
}

function describeFault({ dur, fault }: FaultWindow): string {
  if (fault.kind === 'partition') {
    const side = fault.side.map((number) => `s${number + 1}`);
    return `cut off ${side.join(' and ')}, for ${dur} ms`;
  }
  const { kind, server } = fault as { readonly kind: string; readonly server: string };
  return `${kind} ${targetDescriptions[server] ?? server}, for ${dur} ms`;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  writeFileSync(figureEightPath, figureEight().svg);
  console.log(figureEightPath);
}
