/** Generates the schedules of a search of replicated actors. */

import * as fc from 'fast-check';
import { sessionLimits } from '../../../actors/applying/sessions.js';
import { pack } from '../../../services/replicated/model/packing/pack.js';
import { toStored } from '../../../services/replicated/model/state/commandCodec.js';
import type { ActorCommand, Replicated } from '../../../services/replicated/replicate.js';
import {
  storedNameOf,
  type VersionCode,
} from '../../../services/replicated/step/machineVersions.js';
import type { FaultKind } from '../../../sim/faults/fault.js';
import type { ActivityFault, GroupsSchedule } from '../../../sim/groups/groupsSchedule.js';
import { sample } from '../../search/fastCheckRuns.js';
import { type ClusterFaults, clusterFaults, draftTime } from '../shards/clusterFaults.js';
import { operatorLoad } from '../shards/machineWorkload.js';

/** How a simulated client sends an event. */
export interface CallFields {
  /** Calls `start` with these options before the event. */
  readonly start?: { readonly input?: unknown } | undefined;
  /** The option `create` of `execute`. */
  readonly create?: boolean | undefined;
}

/** A command that only starts its instance. */
export interface StartCommand<Name = string> extends CallFields {
  readonly machine: Name;
  readonly key: string;
  readonly start: NonNullable<CallFields['start']>;
  readonly event?: undefined;
}

type Command = (ActorCommand<any> & CallFields) | StartCommand;

export interface ActorScheduleOptions {
  readonly machines: Replicated<any>;
  readonly versionCode: VersionCode;
  readonly command: fc.Arbitrary<Command>;
  readonly activityNames: readonly string[];
  readonly groupCount: number;
  readonly servers: readonly number[] | undefined;
  readonly faults: readonly FaultKind[] | undefined;
  readonly settleMs: number;
}

const clientCount = 5;
/**
 * How requests form bursts, which one client sends in one tick. Of ten requests, `share` join the
 * latest burst, or the latest one with their key.
 */
const burstPatterns = [
  { share: 0, isByKey: false, clientCount },
  { share: 5, isByKey: false, clientCount },
  { share: 8, isByKey: false, clientCount: 1 },
  { share: 6, isByKey: true, clientCount: 2 },
  { share: 8, isByKey: true, clientCount: 1 },
] as const;
/** The idle time of a run, in ms. It outlasts the servers' sessions. */
const idleMs = 2 * sessionLimits.sessionExpiryMs;
/** The longest fault of an activity, in ms. It outlasts three attempts at the default backoff. */
const activityFaultMsMax = 4_000;

/** Generates faults of the named activities. The result still needs the times of its run. */
export function activityFaults(
  names: readonly string[],
  durationsMs: readonly number[],
): fc.Arbitrary<(timeOf: ClusterFaults['timeOf']) => ActivityFault[]> {
  if (names.length === 0) return fc.constant(() => []);
  const fault = fc.record({
    time: draftTime(),
    dur: fc.constantFrom(...durationsMs),
    activity: fc.constantFrom(...names),
    kind: fc.constantFrom('error' as const, 'timeout' as const),
  });
  return fc
    .array(fault, { maxLength: 4 + 2 * names.length, size: 'max' })
    .map(
      (faults) => (timeOf) => faults.map(({ time, ...rest }) => ({ at: timeOf(time), ...rest })),
    );
}

export function actorSchedules(
  options: ActorScheduleOptions,
): fc.Arbitrary<GroupsSchedule<readonly unknown[]>> {
  const { machines, versionCode, command, groupCount, servers, faults, settleMs } = options;
  const samples = sample(fc.noBias(command), { seed: 1, numRuns: 64 });
  const cluster = clusterFaults({
    groups: Array.from({ length: groupCount }, (_, n) => `g${n + 1}`),
    servers,
    faults,
    shardCount: machines.shardCount,
    busyShards: samples.map(({ machine, key }) => machines.shardOf(machine, key)),
    mayRecover: false,
  });
  const request = fc.record({
    time: draftTime(),
    client: fc.nat(clientCount - 1),
    command,
    burstRank: fc.noBias(fc.nat(9)),
  });
  const draft = fc.record({
    drawnFaults: cluster,
    requests: fc.array(request, { minLength: 5, maxLength: 50, size: 'max' }),
    faultsAt: activityFaults(options.activityNames, [30, 100, 400, activityFaultMsMax]),
    bursts: fc.noBias(fc.constantFrom(...burstPatterns)),
    isDirect: fc.noBias(fc.boolean()),
    afterIdle: fc.option(fc.array(request, { minLength: 1, maxLength: 8 }), { freq: 2 }),
  });
  return draft.map(({ drawnFaults, requests, faultsAt, bursts, isDirect, afterIdle }) => {
    const { schedule, timeOf } = drawnFaults;
    const loadOf = (drawn: typeof requests, atOf: typeof timeOf) => {
      const firstOfBursts = new Map<string, (typeof requests)[number]>();
      return drawn.map((item) => {
        const name = bursts.isByKey ? item.command.key : '';
        if (item.burstRank >= bursts.share || !firstOfBursts.has(name))
          firstOfBursts.set(name, item);
        const { time, client } = firstOfBursts.get(name)!;
        const encoded = encodeCommand(item.command, versionCode);
        return { at: atOf(time), client: client % bursts.clientCount, command: [encoded] };
      });
    };
    const events = loadOf(requests, timeOf);
    return {
      ...schedule,
      quietMs: activityFaultMsMax + settleMs,
      // A lost group would take its instances with it, and skew would delay timers by minutes.
      losses: [],
      clockSkewsMs: [],
      activityFaults: faultsAt(timeOf),
      load: [...operatorLoad(drawnFaults), ...events].sort((a, b) => a.at - b.at),
      connection: isDirect && groupCount === 1 ? 'direct' : 'routed',
      ...(afterIdle && { idle: { ms: idleMs, load: loadOf(afterIdle, ({ ms }) => ms) } }),
    };
  });
}

function encodeCommand(command: Command, versionCode: VersionCode): object {
  const { key, start, create } = command;
  const [machine, event] = [
    storedNameOf(versionCode, command.machine),
    pack(command.event, 'event'),
  ];
  if (!start && create !== false) return { machine, key, event, release: versionCode.version };
  const input = start?.input === undefined ? {} : { input: pack(start.input, 'input') };
  const events = start && command.event === undefined ? [] : [event];
  const fields = { events, start: start ? input : false, release: versionCode.version };
  return toStored({ kind: 'send', machine, key, ...fields });
}
