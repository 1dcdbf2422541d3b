/**
 * Draws the manual's picture of a simulated transaction over three groups, in which the coordinator
 * dies, and then the leader that would have recovered it. `npm run diagrams` runs this, and a test
 * fails if the committed picture is out of date.
 */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { moveOrder } from '../properties/shards/playShards.js';
import { allReads, transactionsRun } from '../properties/transactions/playTransactions.js';
import { jsonShardCodec } from '../services/shards/shardCodec.js';
import type { TransactionVerdict } from '../services/transactions/transactionOrder.js';
import { benignGroups } from '../sim/groups/groupsSchedule.js';
import { svgStyle } from '../sim/page/svgStyle.js';
import { text } from '../sim/page/svgText.js';

/** The path of the picture, relative to the project folder. */
export const transactionPicturePath = path.join('docs', 'pictures', 'transaction.svg');

/** One event on the timeline. */
interface Scene {
  readonly atMs: number;
  readonly group: string;
  readonly said: string;
  /** The group's response, if the event is a command. */
  readonly answer?: string;
  readonly isFault?: boolean;
}

const groups = ['main', 'main/2', 'main/3'] as const;
const { transactions: codec } = jsonShardCodec;
const client = 'client';
const lanes = [client, ...groups];
const diesAfter = 4;

/** Simulates the transaction, and returns its events from the first command to the last. */
function scenes(): readonly Scene[] {
  const all: Scene[] = [];
  const applied = new Set<string>();
  const steps = ['0', '3', '6'].map((key) => ({ type: 'append', key, value: '1.0' }) as const);
  const load = [
    { at: 500, client: 8, group: 'main', command: moveOrder({ first: 3, last: 5, to: 'main/2' }) },
    { at: 500, client: 8, group: 'main', command: moveOrder({ first: 6, last: 7, to: 'main/3' }) },
    { at: 700, client: 2, command: { steps: allReads } },
    { at: 1_000, client: 1, command: { steps, diesAfter } },
  ];
  const note = (scene: Omit<Scene, 'atMs'>) => {
    if (run.groups.nowMs >= 1_000) all.push({ ...scene, atMs: run.groups.nowMs - 1_000 });
  };
  const run = transactionsRun(
    { schedule: { ...benignGroups(groups, 3, 3_000), load }, seed: 1 },
    (machine, { group }) => ({
      ...machine,
      apply(command, entry) {
        const answer = machine.apply(command, entry) as unknown;
        const order = codec!.readOrder(command);
        const isFirst = !applied.has(`${group} ${entry.index}`);
        applied.add(`${group} ${entry.index}`);
        if (order !== undefined && order.order !== 'run' && isFirst) {
          note({ group, said: order.order, answer: answerText(codec!.readAnswer(answer)!) });
        }
        return answer;
      },
      lead(office) {
        note({ group, said: 'next leader' });
        return machine.lead!(office);
      },
    }),
  );
  while (all.length < 2) run.groups.step();
  note({ group: client, said: 'dies', isFault: true });
  run.groups.group('main').begin({ kind: 'crash', server: 'leader' });
  note({ group: 'main', said: 'leader dies', isFault: true });
  while (all.at(-1)!.said !== 'close') run.groups.step();
  return all;
}

function answerText(verdict: TransactionVerdict<unknown>): string {
  const words: Partial<Record<TransactionVerdict<unknown>['verdict'], string>> = {
    begun: 'locked',
    held: 'locked',
    decided: 'commit; done',
    ended: 'done',
    closed: 'done',
  };
  return words[verdict.verdict] ?? verdict.verdict;
}

const width = 880;
const left = 80;
const top = 92;
const laneHeight = 62;

const title =
  'A transaction whose coordinator dies, and then the leader that would have recovered it';
const notes = [
  'The client coordinates: main locks its slots and stores the transaction record, then ' +
    'main/2 locks.',
  'Both die. The next leader of main finds the transaction in its log and resumes it; ' +
    'main/3 commits.',
];

const said = (look: string, at: number, y: number, words: string, rest = '') =>
  `<text class="${look}" x="${at}" y="${y}"${rest}>${text(words)}</text>`;
const centred = ' text-anchor="middle"';

/** Returns the picture as SVG. */
export function transactionPicture(): string {
  const all = scenes();
  const step = (width - left - 20) / all.length;
  const x = (place: number) => Math.round(left + (place + 0.5) * step);
  const y = (lane: string) => top + lanes.indexOf(lane) * laneHeight;
  const bottom = y(lanes.at(-1)!) + 44;
  const height = bottom + 70;
  const size = `viewBox="0 0 ${width} ${height}" width="${width}" height="${height}"`;
  const times = all.map(({ atMs }) => `${Math.round(atMs - all[0]!.atMs)} ms`);
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" ${size} role="img">`,
    `<title>${text(title)}</title>`,
    `<style>${svgStyle()}</style>`,
    `<rect class="paper" width="${width}" height="${height}" rx="8"/>`,
    said('title', 14, 30, 'One transaction, three groups, two crashes'),
    said(
      'sentence',
      14,
      50,
      'Thick lines: locked slots, which no other command can read or write.',
    ),
    ...lanes.flatMap((lane) => [
      said('name', 14, y(lane) + 5, lane),
      `<path class="grid" d="M${left} ${y(lane)}H${width - 14}"/>`,
    ]),
    ...groups.flatMap((group) => heldShape(all, group, x, y(group))),
    ...all.flatMap((scene, place) => sceneShapes(scene, all, place, x(place), y)),
    ...times.map((ms, place) => said('small', x(place), bottom, ms, centred)),
    ...notes.map((line, i) => said('sentence', 14, bottom + 26 + 18 * i, line)),
    '</svg>',
    '',
  ].join('\n');
}

/** Draws the interval from the entry that locks a group's slots to the one that releases them. */
function heldShape(
  all: readonly Scene[],
  group: string,
  x: (place: number) => number,
  y: number,
): readonly string[] {
  const begins = all.findIndex((scene) => scene.group === group && scene.answer === 'locked');
  const ends = all.findIndex((scene) => scene.group === group && scene.answer?.endsWith('done'));
  if (begins < 0) return [];
  return [`<path class="role leader" d="M${x(begins)} ${y}H${x(ends)}"/>`];
}

function sceneShapes(
  { group, said: words, answer, isFault = false }: Scene,
  all: readonly Scene[],
  place: number,
  x: number,
  y: (lane: string) => number,
): readonly string[] {
  const at = y(group);
  const look = isFault ? 'said fault' : 'term';
  const shapes = [
    `<circle class="mark" cx="${x}" cy="${at}" r="5"/>`,
    said(look, x, at - 12, words, centred),
  ];
  if (answer === undefined) return shapes;
  shapes.push(said('small', x, at + 20, answer, centred));
  const hasDied = all.slice(0, place).some((scene) => scene.group === client);
  const from = y(hasDied ? 'main' : client);
  if (from === at) return shapes;
  const line = `<path class="arrow entries" d="M${x} ${from + 6}V${at - 26}"/>`;
  const head = `<path class="head entries" d="M${x} ${at - 23}l-4 -8h8z"/>`;
  return [line, head, ...shapes];
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  writeFileSync(transactionPicturePath, transactionPicture());
  console.log(transactionPicturePath);
}
