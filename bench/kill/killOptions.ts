/** Command-line options of the kill test. */
import { randomInt } from 'node:crypto';
import { type ParseArgsConfig, parseArgs } from 'node:util';
import { type CaseName, killCases } from './cases/killCases.js';

/**
 * The name of a scenario. `faults` injects every fault, `members` changes the membership, and
 * `shards` moves slots. `soak` qualifies a release, and runs only on request. Each of the other
 * scenarios kills leaders under one adverse condition.
 */
export type ScenarioName = 'faults' | 'members' | 'shards' | 'soak' | CaseName;

const defaultScenarios: readonly ScenarioName[] = [
  'faults',
  'members',
  'shards',
  ...(Object.keys(killCases) as CaseName[]),
];
const scenarioNames: readonly ScenarioName[] = [...defaultScenarios, 'soak'];

export interface KillOptions {
  /** The scenarios to run, in order. */
  readonly runs: readonly ScenarioName[];
  /** Number of leader kills in a trial. A case replaces it with `kills`. */
  readonly rounds: number;
  /** Number of rounds for each fault other than leader kills. */
  readonly repeats: number;
  /** Number of leader kills under each adverse condition, for raftchart and for etcd. */
  readonly kills: number;
  /** How long servers stay suspended or followers stay down. */
  readonly seconds: number;
  /** How long membership changes or slot moves continue while servers are being killed. */
  readonly changeSeconds: number;
  /** The seed for the random choice of keys, followers and delays between rounds. */
  readonly seed: number;
  /** Delay between a response and the connection's next request. */
  readonly pauseMs: number;
  /** The duration of the soak for each of its clusters. */
  readonly minutes: number;
  /** The first of the soak's ports. By default it finds free ones. */
  readonly port: number | undefined;
}

export const usage = [
  'npm run test:kill -- [options]',
  '',
  '  --rounds N    number of leader kills (20)',
  '  --repeats N   number of rounds of each other fault (3)',
  '  --kills N     number of leader kills in each case, for raftchart and for etcd (3)',
  '  --seconds N   how long servers stay suspended or followers stay down (3)',
  '  --change-seconds N  duration of membership changes or slot moves under kills (60)',
  '  --seed N      seed for keys, followers and delays between rounds (1; soak: random)',
  '  --pause MS    delay between a response and the next request (5)',
  '  --minutes N   duration of the soak for each cluster; each fault occurs at least once (60)',
  '  --port N      the first of the 81 ports of the soak (any free ones)',
  '  --case NAME   run only this case; may be repeated:',
  caseHelpLine('faults', 'every fault, on an otherwise healthy cluster'),
  caseHelpLine('members', 'members are replaced, added and removed; same as --members'),
  caseHelpLine('shards', 'slots move between three groups; same as --shards'),
  ...Object.entries(killCases).map(([name, { description }]) => caseHelpLine(name, description)),
  caseHelpLine('soak', 'qualifies a release, and runs only on request; same as npm run test:soak'),
].join('\n');

function caseHelpLine(name: string, description: string): string {
  return `                ${name.padEnd(12)} ${description}`;
}

const optionSpecs = {
  rounds: { type: 'string', default: '20' },
  repeats: { type: 'string', default: '3' },
  seconds: { type: 'string', default: '3' },
  seed: { type: 'string' },
  minutes: { type: 'string', default: '60' },
  port: { type: 'string' },
  pause: { type: 'string', default: '5' },
  kills: { type: 'string', default: '3' },
  'change-seconds': { type: 'string', default: '60' },
  case: { type: 'string', multiple: true, default: [] },
  members: { type: 'boolean', default: false },
  shards: { type: 'boolean', default: false },
} satisfies NonNullable<ParseArgsConfig['options']>;

/** Returns the options, or an error message if the arguments are invalid. */
export function parseOptions(args: readonly string[]): KillOptions | string {
  try {
    const { values } = parseArgs({ args: [...args], options: optionSpecs });
    const requestedScenarios = [
      ...values.case,
      ...(['members', 'shards'] as const).filter((name) => values[name]),
    ];
    const runs = selectScenarios(
      requestedScenarios.length === 0 ? defaultScenarios : requestedScenarios,
    );
    const rounds = parseInteger('rounds', values.rounds, 0, 1_000);
    const seed = values.seed ?? String(runs.includes('soak') ? randomInt(2 ** 32) : 1);
    return {
      runs,
      kills: parseInteger('kills', values.kills, 1, 1_000),
      rounds,
      repeats: parseInteger('repeats', values.repeats, 0, 1_000),
      seconds: parseInteger('seconds', values.seconds, 1, 60),
      changeSeconds: parseInteger('change-seconds', values['change-seconds'], 1, 86_400),
      seed: parseInteger('seed', seed, 0, 2 ** 32 - 1),
      pauseMs: parseInteger('pause', values.pause, 0, 1_000),
      minutes: parseInteger('minutes', values.minutes, 1, 1_440),
      port:
        values.port === undefined ? undefined : parseInteger('port', values.port, 1_024, 65_000),
    };
  } catch (error) {
    return (error as Error).message;
  }
}

/** Returns the named scenarios in execution order. Throws on an unknown name. */
function selectScenarios(names: readonly string[]): readonly ScenarioName[] {
  const unknownName = names.find((name) => !scenarioNames.some((scenario) => scenario === name));
  if (unknownName === undefined) return scenarioNames.filter((name) => names.includes(name));
  throw new RangeError(`--case takes one of ${scenarioNames.join(', ')}, not '${unknownName}'`);
}

function parseInteger(name: string, text: string, min: number, max: number): number {
  const value = /^\d+$/u.test(text) ? Number(text) : Number.NaN;
  if (value >= min && value <= max) return value;
  throw new RangeError(`--${name} takes a whole number from ${min} to ${max}, not '${text}'`);
}
