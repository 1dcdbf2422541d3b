/** Command-line options of the kill test. */
import { type ParseArgsConfig, parseArgs } from 'node:util';
import { type CaseName, killCases } from './cases/killCases.js';

/**
 * A scenario: all faults, membership changes, slot moves, or leader kills under an adverse
 * condition.
 */
export type RunName = 'faults' | 'members' | 'shards' | CaseName;

const runNames: readonly RunName[] = [
  'faults',
  'members',
  'shards',
  ...(Object.keys(killCases) as CaseName[]),
];

export interface KillOptions {
  /** The scenarios to run, in order. */
  readonly runs: readonly RunName[];
  /** Number of leader kills in the `faults` scenario. */
  readonly rounds: number;
  /** Number of rounds of each other fault. */
  readonly repeats: number;
  /** Number of leader kills under each adverse condition, for raftchart and for etcd. */
  readonly kills: number;
  /** How long servers stay suspended or followers stay down. */
  readonly seconds: number;
  /** Duration of the membership changes or slot moves under kills. */
  readonly changeSeconds: number;
  /** Seeds the choice of keys, of followers and of the delays between rounds. */
  readonly seed: number;
  /** Delay between a response and the connection's next request. */
  readonly pauseMs: number;
  /** Output folder for the plot. */
  readonly plot: string | undefined;
}

export const usage = [
  'npm run test:kill -- [options]',
  '',
  '  --rounds N    number of leader kills (20)',
  '  --repeats N   number of rounds of each other fault (3)',
  '  --kills N     number of leader kills in each case, for raftchart and for etcd (3)',
  '  --seconds N   how long servers stay suspended or followers stay down (3)',
  '  --change-seconds N  duration of membership changes or slot moves under kills (60)',
  '  --seed N      seed for keys, followers and delays between rounds (1)',
  '  --pause MS    delay between a response and the next request (5)',
  '  --plot DIR    write the measurements and the light and dark plots to this folder',
  '  --case NAME   run only this case; may be repeated:',
  caseLine('faults', 'every fault, on an otherwise healthy cluster'),
  caseLine('members', 'members are replaced, added and removed; same as --members'),
  caseLine('shards', 'slots move between three groups; same as --shards'),
  ...Object.entries(killCases).map(([name, { what }]) => caseLine(name, what)),
].join('\n');

function caseLine(name: string, what: string): string {
  return `                ${name.padEnd(12)} ${what}`;
}

const known = {
  rounds: { type: 'string', default: '20' },
  repeats: { type: 'string', default: '3' },
  seconds: { type: 'string', default: '3' },
  seed: { type: 'string', default: '1' },
  pause: { type: 'string', default: '5' },
  kills: { type: 'string', default: '3' },
  'change-seconds': { type: 'string', default: '60' },
  case: { type: 'string', multiple: true, default: [] },
  members: { type: 'boolean', default: false },
  shards: { type: 'boolean', default: false },
  plot: { type: 'string' },
} satisfies NonNullable<ParseArgsConfig['options']>;

/** Returns the options, or an error message if the arguments are invalid. */
export function parseOptions(words: readonly string[]): KillOptions | string {
  try {
    const { values } = parseArgs({
      args: [...words],
      options: known,
    });
    const named = [
      ...values.case,
      ...(['members', 'shards'] as const).filter((name) => values[name]),
    ];
    const runs = runsNamed(named.length === 0 ? runNames : named);
    const rounds = wholeNumber('rounds', values.rounds, 0, 1_000);
    if (values.plot !== undefined && (rounds === 0 || !runs.includes('faults'))) {
      throw new RangeError(
        '--plot draws kills of the leader: it needs the case faults, and --rounds of at least 1',
      );
    }
    return {
      runs,
      kills: wholeNumber('kills', values.kills, 1, 1_000),
      rounds,
      repeats: wholeNumber('repeats', values.repeats, 0, 1_000),
      seconds: wholeNumber('seconds', values.seconds, 1, 60),
      changeSeconds: wholeNumber('change-seconds', values['change-seconds'], 1, 86_400),
      seed: wholeNumber('seed', values.seed, 0, 2 ** 32 - 1),
      pauseMs: wholeNumber('pause', values.pause, 0, 1_000),
      plot: values.plot,
    };
  } catch (error) {
    return (error as Error).message;
  }
}

/** Returns the named scenarios in execution order. Throws on an unknown name. */
function runsNamed(names: readonly string[]): readonly RunName[] {
  const unknown = names.find((name) => !runNames.some((known) => known === name));
  if (unknown === undefined) return runNames.filter((name) => names.includes(name));
  throw new RangeError(`--case takes one of ${runNames.join(', ')}, not '${unknown}'`);
}

function wholeNumber(name: string, text: string, min: number, max: number): number {
  const value = /^\d+$/u.test(text) ? Number(text) : Number.NaN;
  if (value >= min && value <= max) return value;
  throw new RangeError(`--${name} takes a whole number from ${min} to ${max}, not '${text}'`);
}
