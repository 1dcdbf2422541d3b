/** The playground's tools. Each turns a click into an edit of the schedule. */
import type { Fault } from '../../sim/faults/fault.js';
import { withDeviation, withFault, withHealed, withRequest } from './edits.js';
import {
  leaderAmong,
  type RecordedFault,
  type RecordedMessage,
  type Scenario,
  type ServerState,
  serverName,
} from './recording.js';

/** The state of the run at the time of an edit. */
export interface EditContext {
  readonly scenario: Scenario;
  readonly at: number;
  readonly servers: readonly ServerState[];
  readonly activeFaults: readonly RecordedFault[];
}

/** The edited scenario, or the reason why the edit is not possible. */
export type Edit = Scenario | string;

/** One mode of a tool, which the user applies to a target. `effect` describes the result. */
export type Mode = { readonly name: string; readonly effect: string } & (
  | { readonly target: 'server'; apply(context: EditContext, server: number): Edit }
  | { readonly target: 'link'; apply(context: EditContext, from: number, to: number): Edit }
  | { readonly target: 'message'; apply(context: EditContext, message: RecordedMessage): Edit }
  | { readonly target: 'none'; apply(context: EditContext): Edit }
);

export interface Tool {
  readonly name: string;
  /** SVG path data on a 24 × 24 grid. */
  readonly icon: string;
  /** The ways to use the tool. Empty for the selection tool, which edits nothing. */
  readonly modes: readonly Mode[];
}

/** Heals those of `faults` that are active. If none is active, starts `faults[0]` instead. */
function toggleFault(
  { scenario, at, activeFaults }: EditContext,
  faults: readonly Fault[],
): Scenario {
  const texts = new Set(faults.map((fault) => JSON.stringify(fault)));
  const matchingFaults = activeFaults.filter(({ fault }) => texts.has(JSON.stringify(fault)));
  return matchingFaults.length > 0
    ? withHealed(scenario, at, matchingFaults)
    : withFault(scenario, at, faults[0]!);
}

function toggleMode(name: string, effect: string, faultOf: (server: number) => Fault): Mode {
  const apply = (context: EditContext, server: number) => toggleFault(context, [faultOf(server)]);
  return { name, effect, target: 'server', apply };
}

/** Returns a mode that permanently damages a server's disk, and then restarts the server. */
function diskDamageMode(name: string, effect: string, kind: 'bitRot' | 'wipe'): Mode {
  const apply = ({ scenario, at }: EditContext, server: number) =>
    withFault(scenario, at, { kind, server }, restartMs);
  return { name, effect, target: 'server', apply };
}

const restartMs = 20;

export function killServer(context: EditContext, server: number, kind: 'kill' | 'crash'): Edit {
  const { status } = context.servers[server]!;
  if (status !== 'up' && status !== 'paused') return `${serverName(server)} is not running.`;
  return withFault(context.scenario, context.at, { kind, server });
}

export function restartServer(
  { scenario, at, servers, activeFaults }: EditContext,
  server: number,
): Edit {
  const kinds = new Set(['kill', 'crash', 'pause', 'failSync']);
  const causes = activeFaults.filter((it) => it.server === server && kinds.has(it.fault.kind));
  if (causes.length > 0) return withHealed(scenario, at, causes);
  const [name, { status }] = [serverName(server), servers[server]!];
  if (status === 'removed') return `${name} was removed, and an id is never used again.`;
  if (status === 'down') return `${name} has lost its data. Remove it, and add a new member.`;
  return withFault(scenario, at, { kind: 'kill', server }, restartMs);
}

/** Cuts a link in both directions, or repairs it. */
export function toggleLink(context: EditContext, a: number, b: number): Scenario {
  return toggleFault(context, [
    { kind: 'isolate', server: a, peer: b },
    { kind: 'isolate', server: b, peer: a },
  ]);
}

/** How long a membership change is retried while no leader accepts it, in ms. */
const changeRetryMs = 2_000;

/** Returns the voters of the latest pending membership change, or else the current voters. */
function wantedVoters({ servers, activeFaults }: EditContext): readonly number[] {
  const request = activeFaults.findLast(({ fault }) => fault.kind === 'change')?.fault;
  if (request?.kind === 'change') return request.to;
  const mostUpToDate = servers.reduce((a, b) => (b.log.lastIndex > a.log.lastIndex ? b : a));
  return (servers[leaderAmong(servers) ?? -1] ?? mostUpToDate).voters[0] ?? [];
}

function withVoters({ scenario, at, activeFaults }: EditContext, to: readonly number[]): Scenario {
  const earlierChanges = activeFaults.filter(({ fault }) => fault.kind === 'change');
  return withFault(
    withHealed(scenario, at, earlierChanges),
    at,
    { kind: 'change', to },
    changeRetryMs,
  );
}

function addMember(context: EditContext): Edit {
  const spare = context.servers.findIndex(({ status }) => status === 'spare');
  if (spare < 0) return 'This run has no spare server left.';
  return withVoters(context, [...wantedVoters(context), spare]);
}

function removeMember(context: EditContext, server: number): Edit {
  const voters = wantedVoters(context);
  if (!voters.includes(server)) return `${serverName(server)} is not a member.`;
  if (voters.length === 1) return 'A cluster needs at least one member.';
  const others = voters.filter((voter) => voter !== server);
  return withVoters(context, others);
}

function requestMode(name: string, effect: string, command?: number): Mode {
  const apply = ({ scenario, at }: EditContext, server: number) =>
    withRequest(scenario, { at, client: 1, server, ...(command !== undefined && { command }) });
  return { name, effect, target: 'server', apply };
}

function delayMode(delayMs: number): Mode {
  return {
    name: `By ${delayMs} ms`,
    effect: 'Masked: later messages overtake it.',
    target: 'message',
    apply: ({ scenario }, message) => withDeviation(scenario, message, { delayMs }),
  };
}

export const tools: readonly Tool[] = [
  { name: 'Select', icon: 'M6 3l13 9-6 1-3 6z', modes: [] },
  {
    name: 'Kill',
    icon: 'M12 3v8M6.5 6.5a8 8 0 1 0 11 0',
    modes: [
      {
        name: 'Process',
        effect: 'Masked while a majority runs.',
        target: 'server',
        apply: (context, server) => killServer(context, server, 'kill'),
      },
      {
        name: 'Power',
        effect: 'Masked: only unsynced writes are lost.',
        target: 'server',
        apply: (context, server) => killServer(context, server, 'crash'),
      },
    ],
  },
  {
    name: 'Restart',
    icon: 'M20 12a8 8 0 1 1-2.5-5.8M18 2.5V7h-4.5',
    modes: [
      {
        name: 'Restart',
        effect: 'It recovers term, vote and log from its disk.',
        target: 'server',
        apply: restartServer,
      },
    ],
  },
  {
    name: 'Pause',
    icon: 'M8 5v14M16 5v14',
    modes: [
      toggleMode('Pause', 'Masked. A second click resumes it.', (server) => ({
        kind: 'pause',
        server,
      })),
    ],
  },
  {
    name: 'Cut',
    icon: 'M5 4l14 16M19 4L5 20',
    modes: [
      {
        name: 'Both ways',
        effect: 'Masked. Repeat to repair.',
        target: 'link',
        apply: toggleLink,
      },
      {
        name: 'One way',
        effect: 'Masked. The first cannot reach the second.',
        target: 'link',
        apply: (context, server, peer) => toggleFault(context, [{ kind: 'mute', server, peer }]),
      },
      toggleMode('Isolate', 'Masked. Repeat to repair.', (server) => ({ kind: 'isolate', server })),
    ],
  },
  {
    name: 'Drop',
    icon: 'M4 12h9M16 9l5 6M21 9l-5 6',
    modes: [
      {
        name: 'Drop',
        effect: 'Masked: the sender tries again.',
        target: 'message',
        apply: ({ scenario }, message) => withDeviation(scenario, message, 'drop'),
      },
    ],
  },
  {
    name: 'Delay',
    icon: 'M12 7v5l3 2M12 3a9 9 0 1 0 .1 0',
    modes: [
      delayMode(100),
      delayMode(500),
      {
        name: 'Duplicate all',
        effect: 'Masked: every message arrives again, later.',
        target: 'none',
        apply: (context) => toggleFault(context, [{ kind: 'duplication', percent: 100 }]),
      },
    ],
  },
  {
    name: 'Disk',
    icon: 'M5 6c0-4 14-4 14 0v12c0 4-14 4-14 0zM5 6c0 4 14 4 14 0',
    modes: [
      toggleMode('Slow', 'Masked: it acknowledges later.', (server) => ({
        kind: 'slowDisk',
        server,
        extraMs: 100,
      })),
      toggleMode('Hang', 'Masked: it acknowledges nothing.', (server) => ({
        kind: 'stallDisk',
        server,
      })),
      toggleMode('Fail', 'Detected: it stops at its next sync.', (server) => ({
        kind: 'failSync',
        server,
      })),
      diskDamageMode('Flip a bit', 'Detected if the bit is in use: it refuses to start.', 'bitRot'),
      diskDamageMode('Wipe', 'Detected: it refuses to start.', 'wipe'),
    ],
  },
  {
    name: 'Clock',
    icon: 'M12 21a8 8 0 1 0 0-16 8 8 0 0 0 0 16M12 9v4M9 2h6',
    modes: [
      toggleMode('Fast', 'Masked: its timers take half as long.', (server) => ({
        kind: 'drift',
        server,
        percent: 100,
      })),
      toggleMode('Slow', 'Masked: its timers take twice as long.', (server) => ({
        kind: 'drift',
        server,
        percent: -50,
      })),
      toggleMode('Jump', 'Masked: timers ignore the wall clock.', (server) => ({
        kind: 'clockJump',
        server,
        ms: 60_000,
      })),
    ],
  },
  {
    name: 'Write',
    icon: 'M4 20l1-5L16 4l4 4L9 19z',
    modes: [
      requestMode('Add 10', 'Only a leader accepts bob’s write.', 10),
      requestMode('Read', 'A leader first checks that it still leads.'),
    ],
  },
  {
    name: 'Members',
    icon: 'M12 5v14M5 12h14',
    modes: [
      {
        name: 'Remove',
        effect: 'The change goes through a joint configuration.',
        target: 'server',
        apply: removeMember,
      },
      {
        name: 'Add a server',
        effect: 'It catches up before it may vote.',
        target: 'none',
        apply: addMember,
      },
    ],
  },
];
