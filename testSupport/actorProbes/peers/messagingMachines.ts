/**
 * The machines of `cluster/peers` and `layers/actors`, in three versions. A peer does one
 * job for each `work` event: it waits for a deadline, then invokes a child, which waits too and
 * then runs an activity. Peers send each other numbered messages, called notes. Each version has
 * different delays, and version 2 renames a state that has a timer. Each version also has
 * editions, which are edits without a new version.
 *
 * Parts:
 * - `peerObserver.ts`: reads each instance after every entry.
 * - `actorLaws.ts`: the invariants, each with the situations that must sometimes occur.
 * - `hazards.ts`: slow and endless steps, and small limits.
 * - `repairs.ts`: an operator who pauses, resumes and retries.
 * - `watchers.ts`: remote watchers that follow the instances across moves.
 */
import * as fc from 'fast-check';
import { type AnyStateMachine, assign, createMachine, sendParent } from 'xstate';
import type { ActivityModel } from '../../../properties/services/actors/activitySimulator.js';
import { toStored } from '../../../services/replicated/model/state/commandCodec.js';
import type { SendCommand } from '../../../services/replicated/model/state/instanceCommand.js';
import {
  interrupterOption,
  type Replicated,
  replicate,
} from '../../../services/replicated/replicate.js';
import type { Interrupter } from '../../../services/replicated/sandbox/interrupter.js';
import { type ActivityCall, activity } from '../../../services/replicated/step/activity.js';
import type { Migrate } from '../../../services/replicated/step/machineVersions.js';
import { sendToInstance } from '../../../services/replicated/step/messages/sendToInstance.js';
import { burn } from '../simulatedInterrupter.js';
import { hazardMachine as hazard } from './hazards.js';

export const peerKeys = ['a', 'b', 'c', 'd', 'e', 'f'] as const;

/** Peers that are started and get no event, so that only an upgrade itself can adapt them. */
export const idleKeys = ['i', 'j', 'k'] as const;

/** For each machine version: the name of the state with a timer, and the timer delays. */
export const peerVersions = {
  1: { timedState: 'waiting', peerDelayMs: 150, childDelayMs: 40 },
  2: { timedState: 'pausing', peerDelayMs: 60, childDelayMs: 120 },
  3: { timedState: 'pausing', peerDelayMs: 240, childDelayMs: 20 },
} as const;

/**
 * An edition is a sum of these edits, which every instance fits. The others are in
 * `../../../properties/evidence/searches/cluster/workloads/deploys`.
 */
const edits = { transition: 1, delays: 2, stateOrder: 4, logic: 8 } as const;
const has = (edition: number, edit: keyof typeof edits): boolean => (edition & edits[edit]) !== 0;

export const editionCount = 2 ** Object.keys(edits).length;

/** The edit `delays` adds a state, and this many ms to each delay. */
export const editedDelayMs = 35;
export const addedState = 'archived';

const delayIn = (edition: number, ms: number): number =>
  has(edition, 'delays') ? ms + editedDelayMs : ms;

/** Differs in every evaluation of a step, as a random id does. Each run starts it over. */
let lastMark = 0;

export type PeerVersion = keyof typeof peerVersions;

/** Asks a peer to do a job. The peer sends a message along `route` at each of its three stages. */
export interface WorkEvent {
  readonly type: 'work';
  readonly job: string;
  readonly route: readonly string[];
  /** Added by the step that takes the job. */
  readonly mark?: number;
}

export interface PeerContext {
  readonly key: string;
  readonly jobs: readonly WorkEvent[];
  /** For each finished job, the output of its activity, which is the attempt's fencing token. */
  readonly tokens: readonly number[];
  /** The number of `paying` events that this peer has received from its child actors. */
  readonly announced: number;
  /** The log time at which the peer entered its state. */
  readonly enteredMs: number;
  /** The number of `note` messages sent to each peer. */
  readonly sent: Readonly<Record<string, number>>;
  /** The sequence numbers of the `note` messages from each peer, in arrival order. */
  readonly received: Readonly<Record<string, readonly number[]>>;
}

export interface ChildContext {
  /** The input of the activity: the peer's key and the position of the job. */
  readonly invocation: string;
  readonly enteredMs: number;
  readonly token?: number;
}

export function invocationOf(key: string, position: number): string {
  return `${key}${position}`;
}

interface PeerArgs {
  readonly context: PeerContext;
  readonly event: any;
}

/** The runs share the charts, so each run sets its function here. */
let runPay: PeerOptions['pay'];

const pay = activity((call: ActivityCall) => runPay!(call), {
  retry: { attempts: 1_000, delayMs: 20, factor: 1 },
  timeoutMs: 200,
  concurrency: 2,
  interruptionsMax: 1_000,
});

function createChild(version: PeerVersion, edition: number): AnyStateMachine {
  return createMachine(
    {
      context: ({ input }: { readonly input: unknown }): ChildContext => ({
        invocation: input as string,
        enteredMs: Date.now(),
      }),
      initial: 'preparing',
      states: {
        preparing: { after: { [delayIn(edition, peerVersions[version].childDelayMs)]: 'paying' } },
        paying: {
          entry: sendParent({ type: 'paying' }),
          invoke: {
            id: 'pay',
            src: 'pay',
            input: ({ context }) => context.invocation,
            onDone: { target: 'paid', actions: assign({ token: ({ event }) => event.output }) },
          },
        },
        paid: { type: 'final' },
      },
      output: ({ context }) => context.token,
    },
    { actors: { pay } },
  );
}

/** Returns the actions that send a numbered `note` message to the first peer of a route. */
function sendNote(routeOf: (args: PeerArgs) => readonly string[]): any[] {
  const to = (args: PeerArgs) => routeOf(args)[0]!;
  const numberOf = (args: PeerArgs) => (args.context.sent[to(args)] ?? 0) + 1;
  return [
    sendToInstance('peer', to, (args: PeerArgs) => ({
      type: 'note',
      from: args.context.key,
      number: numberOf(args),
      route: routeOf(args).slice(1),
    })),
    assign((args: PeerArgs) => ({ sent: { ...args.context.sent, [to(args)]: numberOf(args) } })),
  ];
}

function createPeer(
  version: PeerVersion,
  edition: number,
  isDeterministic: boolean,
): AnyStateMachine {
  const { timedState, peerDelayMs } = peerVersions[version];
  const update = (change: (args: PeerArgs) => Partial<PeerContext>): any =>
    assign((args: PeerArgs) => {
      // This throws, and so fails the peer, if the speculation has not predicted the step.
      burn(1);
      return change(args);
    });
  const passNote = sendNote(({ event }) => event.route);
  const noteOnJob = sendNote(({ context }) => context.jobs[context.tokens.length]!.route);
  const receive = update(({ context: { received }, event: { from, number } }) => ({
    received: { ...received, [from]: [...(received[from] ?? []), number] },
  }));
  return createMachine(
    {
      context: ({ input }: { readonly input: unknown }): PeerContext => ({
        key: (input as { readonly key: string }).key,
        jobs: [],
        tokens: [],
        announced: 0,
        enteredMs: 0,
        sent: {},
        received: {},
      }),
      initial: 'idle',
      on: {
        ...(has(edition, 'transition') && { ping: {} }),
        work: {
          actions: [
            update(({ context, event }) => ({
              jobs: [...context.jobs, isDeterministic ? event : { ...event, mark: ++lastMark }],
            })),
            ...passNote,
          ],
        },
        note: [
          { guard: ({ event }) => event.route.length > 0, actions: [receive, ...passNote] },
          { actions: receive },
        ],
        paying: { actions: update(({ context }) => ({ announced: context.announced + 1 })) },
      },
      states: {
        ...(has(edition, 'stateOrder') && ({ working: {}, [timedState]: {} } as object)),
        ...(has(edition, 'delays') && { [addedState]: {} }),
        idle: {
          always: {
            guard: ({ context }) => context.tokens.length < context.jobs.length,
            target: timedState,
          },
        },
        [timedState]: {
          entry: update(() => ({ enteredMs: Date.now() })),
          after: { [delayIn(edition, peerDelayMs)]: { target: 'working', actions: noteOnJob } },
        },
        working: {
          invoke: {
            id: 'child',
            src: 'child',
            input: ({ context }) => invocationOf(context.key, context.tokens.length),
            onDone: {
              target: 'idle',
              actions: [
                ...noteOnJob,
                update(({ context, event }) => ({ tokens: [...context.tokens, event.output] })),
              ],
            },
          },
        },
      },
    },
    { actors: { ...(has(edition, 'logic') && { pay }), child: createChild(version, edition) } },
  );
}

const charts = new Map<string, AnyStateMachine>();

function peerChart(...args: Parameters<typeof createPeer>): AnyStateMachine {
  if (!charts.has(args.join())) charts.set(args.join(), createPeer(args[0], args[1], args[2]));
  return charts.get(args.join())!;
}

const migrate: Migrate = (old) =>
  old.value === peerVersions[1].timedState ? { ...old, value: peerVersions[2].timedState } : old;

/** The output of `pay` is the attempt's fencing token. The hazards' activity never ends. */
export const peerActivities: Readonly<Record<string, ActivityModel>> = {
  pay: { output: ({ token }) => fc.constant(token), delayMs: fc.nat(120) },
  hang: { delayMs: fc.constant(Number.POSITIVE_INFINITY) },
};

interface PeerOptions {
  readonly createInterrupter?: (id: string) => Interrupter;
  /** The function of the activity, unless `peerActivities` replaces it. */
  readonly pay?: (call: ActivityCall) => Promise<number>;
  readonly autoUpgrade: boolean;
  /** Whether the run begins at a level that needs each evaluation of a step to be the same. */
  readonly isOld: boolean;
}

/** Begins a run. Returns a function for the code of an edition, with its earlier versions. */
export function peerMachines(
  given: PeerOptions,
): (edition: number, version?: PeerVersion) => Replicated<any> {
  const { createInterrupter, autoUpgrade, isOld } = given;
  const indexes = { peer: ['announced', 'key'] };
  const options = { indexes, [interrupterOption]: createInterrupter };
  const create = (edition: number): Record<PeerVersion, Replicated<any>> => {
    const machinesOf = (version: PeerVersion) => ({
      peer: peerChart(version, edition, isOld),
      hazard,
    });
    const first = replicate(machinesOf(1), options);
    const second = replicate(machinesOf(2), { ...options, version: 2, before: first, migrate });
    const last = { version: 3, before: second, migrate, autoUpgrade };
    return { 1: first, 2: second, 3: replicate(machinesOf(3), { ...options, ...last }) };
  };
  const editions: ReturnType<typeof create>[] = [];
  [lastMark, runPay] = [0, given.pay];
  return (edition, version = 3) => (editions[edition] ??= create(edition))[version];
}

export function startCommand(key: string): unknown {
  return toStored<SendCommand>({ kind: 'send', machine: 'peer', key, start: {}, events: [] });
}

/** Returns the command that makes a peer send a message along `route`. */
export function noteCommand(key: string, route: readonly string[]): unknown {
  const events = [{ type: 'note', from: 'client', number: 0, route }];
  return toStored<SendCommand>({ kind: 'send', machine: 'peer', key, events });
}

export function workCommand(key: string, job: number, route: readonly string[]): unknown {
  const id = `job${job}`;
  const events = [{ type: 'work', job: id, route }];
  return toStored<SendCommand>({ kind: 'send', machine: 'peer', key, id, events });
}
