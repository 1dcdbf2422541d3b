/**
 * Draws the manual's picture of a simulated transaction over three groups. First the coordinator
 * dies, and then the leader that would have recovered the transaction dies too. `npm run diagrams`
 * runs this script, and a test fails if the committed picture is out of date.
 */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { moveCommand } from '../../properties/evidence/searches/layers/moves/runShardSchedule.js';
import {
  allReads,
  transactionsRun,
} from '../../properties/evidence/searches/layers/transactions/runTransactionSchedule.js';
import { jsonShardCodec } from '../../services/platform/sharding/shards/shardCodec.js';
import type { ParticipantResult } from '../../services/platform/sharding/transactions/transactionCommand.js';
import { benignGroups } from '../../sim/groups/groupsSchedule.js';
import { svgStyle } from '../../ui/runPage/svgStyle.js';
import { escapeXml } from '../../ui/runPage/svgText.js';

export const transactionPicturePath = path.join('docs', 'pictures', 'transaction.svg');

interface TimelineEvent {
  readonly atMs: number;
  readonly group: string;
  readonly label: string;
  /** The group's response, if the event is a command. */
  readonly response?: string;
  readonly isFault?: boolean;
}

const groups = ['main', 'main/2', 'main/3'] as const;
const { transactions: codec } = jsonShardCodec;
const client = 'client';
const lanes = [client, ...groups];
const diesAfter = 4;

/** Simulates the transaction, and returns its events from the first command to the last. */
function simulateTransaction(): readonly TimelineEvent[] {
  const events: TimelineEvent[] = [];
  const appliedEntries = new Set<string>();
  const steps = ['0', '3', '6'].map((key) => ({ type: 'append', key, value: '1.0' }) as const);
  const move = (first: number, last: number, to: string) => {
    return { at: 500, client: 8, group: 'main', command: moveCommand({ first, last, to }) };
  };
  const load = [
    move(3, 5, 'main/2'),
    move(6, 7, 'main/3'),
    { at: 700, client: 2, command: { steps: allReads } },
    { at: 1_000, client: 1, command: { steps, diesAfter } },
  ];
  const record = (event: Omit<TimelineEvent, 'atMs'>) => {
    if (run.groups.nowMs >= 1_000) events.push({ ...event, atMs: run.groups.nowMs - 1_000 });
  };
  const run = transactionsRun(
    { schedule: { ...benignGroups(groups, 3, 3_000), load }, seed: 1 },
    (machine, { group }) => ({
      ...machine,
      apply(command, entry) {
        const result = machine.apply(command, entry) as unknown;
        const transactionCommand = codec!.readOrder(command);
        const isFirst = !appliedEntries.has(`${group} ${entry.index}`);
        appliedEntries.add(`${group} ${entry.index}`);
        if (transactionCommand !== undefined && transactionCommand.order !== 'run' && isFirst) {
          const response = responseText(codec!.readAnswer(result)!);
          record({ group, label: transactionCommand.order, response });
        }
        return result;
      },
      lead(leaderContext) {
        record({ group, label: 'next leader' });
        return machine.lead!(leaderContext);
      },
    }),
  );
  while (events.length < 2) run.groups.step();
  record({ group: client, label: 'dies', isFault: true });
  run.groups.group('main').begin({ kind: 'crash', server: 'leader' });
  record({ group: 'main', label: 'leader dies', isFault: true });
  while (events.at(-1)!.label !== 'close') run.groups.step();
  return events;
}

function responseText(verdict: ParticipantResult<unknown>): string {
  const labels: Partial<Record<ParticipantResult<unknown>['verdict'], string>> = {
    begun: 'locked',
    held: 'locked',
    decided: 'commit; done',
    ended: 'done',
    closed: 'done',
  };
  return labels[verdict.verdict] ?? verdict.verdict;
}

const width = 880;
const leftMargin = 80;
const topMargin = 92;
const laneHeight = 62;

const title =
  'A transaction whose coordinator dies, and then the leader that would have recovered it';
const legend = 'Thick lines: locked slots, which no other command can read or write.';
const notes = [
  'The client coordinates: main locks its slots and stores the transaction record, then ' +
    'main/2 locks.',
  'Both die. The next leader of main finds the transaction in its log and resumes it; ' +
    'main/3 commits.',
];

const svgText = (cssClass: string, x: number, y: number, content: string, attributes = '') =>
  `<text class="${cssClass}" x="${x}" y="${y}"${attributes}>${escapeXml(content)}</text>`;
const centred = ' text-anchor="middle"';

export function transactionPicture(): string {
  const events = simulateTransaction();
  const columnWidth = (width - leftMargin - 20) / events.length;
  const x = (index: number) => Math.round(leftMargin + (index + 0.5) * columnWidth);
  const y = (lane: string) => topMargin + lanes.indexOf(lane) * laneHeight;
  const bottom = y(lanes.at(-1)!) + 44;
  const height = bottom + 70;
  const size = `viewBox="0 0 ${width} ${height}" width="${width}" height="${height}"`;
  const times = events.map(({ atMs }) => `${Math.round(atMs - events[0]!.atMs)} ms`);
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" ${size} role="img">`,
    `<title>${escapeXml(title)}</title>`,
    `<style>${svgStyle()}</style>`,
    `<rect class="paper" width="${width}" height="${height}" rx="8"/>`,
    svgText('title', 14, 30, 'One transaction, three groups, two crashes'),
    svgText('sentence', 14, 50, legend),
    ...lanes.flatMap((lane) => [
      svgText('name', 14, y(lane) + 5, lane),
      `<path class="grid" d="M${leftMargin} ${y(lane)}H${width - 14}"/>`,
    ]),
    ...groups.flatMap((group) => lockBar(events, group, x, y(group))),
    ...events.flatMap((event, index) => eventShapes(event, events, index, x(index), y)),
    ...times.map((ms, index) => svgText('small', x(index), bottom, ms, centred)),
    ...notes.map((line, i) => svgText('sentence', 14, bottom + 26 + 18 * i, line)),
    '</svg>',
    '',
  ].join('\n');
}

/** Draws a bar on a group's lane for as long as the transaction holds that group's locks. */
function lockBar(
  events: readonly TimelineEvent[],
  group: string,
  x: (index: number) => number,
  y: number,
): readonly string[] {
  const lockIndex = events.findIndex(
    (event) => event.group === group && event.response === 'locked',
  );
  const releaseIndex = events.findIndex(
    (event) => event.group === group && event.response?.endsWith('done'),
  );
  if (lockIndex < 0) return [];
  return [`<path class="role leader" d="M${x(lockIndex)} ${y}H${x(releaseIndex)}"/>`];
}

function eventShapes(
  { group, label, response, isFault = false }: TimelineEvent,
  events: readonly TimelineEvent[],
  index: number,
  x: number,
  y: (lane: string) => number,
): readonly string[] {
  const laneY = y(group);
  const cssClass = isFault ? 'said fault' : 'term';
  const shapes = [
    `<circle class="mark" cx="${x}" cy="${laneY}" r="5"/>`,
    svgText(cssClass, x, laneY - 12, label, centred),
  ];
  if (response === undefined) return shapes;
  shapes.push(svgText('small', x, laneY + 20, response, centred));
  const hasClientDied = events.slice(0, index).some((event) => event.group === client);
  const from = y(hasClientDied ? 'main' : client);
  if (from === laneY) return shapes;
  const line = `<path class="arrow entries" d="M${x} ${from + 6}V${laneY - 26}"/>`;
  const head = `<path class="head entries" d="M${x} ${laneY - 23}l-4 -8h8z"/>`;
  return [line, head, ...shapes];
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  writeFileSync(transactionPicturePath, transactionPicture());
  console.log(transactionPicturePath);
}
