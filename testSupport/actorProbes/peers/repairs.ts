/** An operator's repairs of peers, and their histories. */
import * as fc from 'fast-check';
import { boundMembers } from '../../../services/platform/sharding/shardable/delegateMembers.js';
import type { Shardable } from '../../../services/platform/sharding/shardable/shardable.js';
import { shardOf } from '../../../services/replicated/log/sharding/shardsOfRequest.js';
import { toStored } from '../../../services/replicated/model/state/commandCodec.js';
import type { RepairCommand } from '../../../services/replicated/model/systemCommand.js';
import type { GroupsLaw } from '../../../sim/groups/groupsLaw.js';
import { hazardCommand } from './hazards.js';
import { peerKeys } from './messagingMachines.js';
import type { PeerObserver } from './peerObserver.js';

type AnyShardable = Shardable<any, any, any, any>;

export const repairLawName = 'Pauses and Histories Hold';
const resumeIntervalMs = 500;

/** Peers are paused, resumed and retried. One hazard of its own is created and forgotten. */
export function repairCommands(keys: readonly string[] = peerKeys): fc.Arbitrary<unknown> {
  const peerShards = peerKeys.map((key) => shardOf('peer', key));
  const ofPeer = fc.record({
    operation: fc.constantFrom('pause', 'pause', 'pause', 'resume', 'retry'),
    machine: fc.constant('peer'),
    key: fc.constantFrom(...keys),
  });
  const ofHazard = fc.record({
    operation: fc.constantFrom('send', 'forget'),
    machine: fc.constant('hazard'),
    key: fc.constant(hazardCommand(99, 0, peerShards).key),
    event: fc.constant({ type: 'spin' }),
  });
  return fc
    .oneof({ arbitrary: ofPeer, weight: 4 }, { arbitrary: ofHazard, weight: 1 })
    .map((fields) => toStored<RepairCommand>({ kind: 'repair', ...fields }));
}

/** Lets each leader resume the paused peers now and then, as a client's `resume` may be lost. */
export function withResumes(machine: AnyShardable): AnyShardable {
  return {
    ...boundMembers(machine),
    lead(context) {
      const stopLeading = machine.lead!(context);
      const resumeAll = () => {
        const query = { scan: 'list', isSummary: true, condition: 'paused' };
        for (const { summary } of machine.query!(query).instances) {
          const { machine: name, key } = summary;
          context.propose(toStored({ kind: 'repair', operation: 'resume', machine: name, key }));
        }
        cancel = context.clock.schedule(resumeIntervalMs, resumeAll);
      };
      let cancel = context.clock.schedule(resumeIntervalMs, resumeAll);
      return () => {
        cancel();
        stopLeading();
      };
    },
  };
}

export function repairLaw(observer: PeerObserver): GroupsLaw {
  const sometimes = {
    'a paused instance held a message': 0,
    'a paused instance moved': 0,
    'a pause aborted an attempt': 0,
  };
  const check = ([peer, previous = peer]: PeerObserver['changes'][number]) => {
    const { key, pause, history, group } = peer;
    const last = history.at(-1);
    if (last === undefined ? previous.history.length > 0 : last.value !== peer.state.value)
      return `the history of ${key} ends with ${JSON.stringify(last)}`;
    if (previous.pause && previous.inbox.length > 0)
      sometimes['a paused instance held a message']++;
    if (pause === undefined) return undefined;
    if (previous.pause !== undefined && previous.group !== group)
      sometimes['a paused instance moved']++;
    if (previous.activities[0]?.claim !== undefined) sometimes['a pause aborted an attempt']++;
    if (peer.activities[0]?.claim !== undefined) return `${key} runs an activity while paused`;
    // A resume that ends early applies some messages, and an upgrade migrates the state.
    const mayChange =
      previous.inbox.length > 0 ||
      peer.release !== previous.release ||
      peer.isEdited !== previous.isEdited;
    const isSamePause =
      previous.pause?.atMs === pause.atMs && pause.atMs < observer.logTimesMs.get(group)!;
    if (mayChange || !isSamePause) return undefined;
    return peer.text === previous.text ? undefined : `${key} has taken a step while paused`;
  };
  return {
    name: repairLawName,
    sentence: 'A paused instance takes no step, and a history ends with the state of its instance.',
    watch: () => ({
      sometimes,
      appliedIn: () => observer.changes.map(check).find((problem) => problem !== undefined),
    }),
  };
}
