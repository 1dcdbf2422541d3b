/** The invariants of replicated actors, for the machines of `messagingMachines.ts`. */
import { maxOf } from '../../../machines/basics/arrays.js';
import type { ActivityAttempt } from '../../../properties/services/actors/activitySimulator.js';
import type { MachineRequest } from '../../../properties/services/shards/machineModel.js';
import type { Instances } from '../../../services/replicated/instances.js';
import {
  firesAtMs,
  type Instance,
  liveTimersOf,
} from '../../../services/replicated/model/state/instance.js';
import type {
  SendCommand,
  SendResult,
} from '../../../services/replicated/model/state/instanceCommand.js';
import type { AppliedInGroup, GroupsLaw } from '../../../sim/groups/groupsLaw.js';
import type { Operation } from '../../../sim/run.js';
import { hazardLaw } from './hazards.js';
import {
  type ChildContext,
  editedDelayMs,
  invocationOf,
  type PeerContext,
  type PeerVersion,
  peerVersions,
} from './messagingMachines.js';
import { hasEdit, type Peer, type PeerObserver } from './peerObserver.js';
import { repairLaw } from './repairs.js';
import { watchLaw } from './watchers.js';

export type Attempt = Pick<
  ActivityAttempt,
  'activity' | 'input' | 'id' | 'attempt' | 'token' | 'group'
>;

export const actorLawNames = {
  events: 'Events Apply Once',
  results: 'Acknowledged States Never Change',
  messages: 'Messages Arrive Once and in Order',
  timers: 'Timers Match the Chart',
  activities: 'Activities Keep Their Identity',
  progress: 'Instances Finish Their Work',
} as const;

/** A timer can be due this far ahead only if its instance moved to a group with a lagging clock. */
const skewedTimerMs = 1_000;

/** Returns the invariants for one run. The first also updates `observer`, which the others read. */
export function actorLaws(
  observer: PeerObserver,
  attempts: readonly Attempt[],
): readonly GroupsLaw[] {
  const laws = [eventLaw, resultLaw, messageLaw, timerLaw, activityLaw, progressLaw];
  return [...laws, hazardLaw, repairLaw, watchLaw].map((law) => law(observer, attempts));
}

function firstProblem<T>(items: Iterable<T>, check: (item: T) => string | undefined) {
  for (const item of items) {
    const problem = check(item);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function hasMoved(peer: Peer, previous: Peer | undefined): boolean {
  return previous !== undefined && previous.group !== peer.group;
}

function eventLaw(observer: PeerObserver): GroupsLaw {
  const sometimes = { 'an event was resent with its id': 0, 'a move took several chunks': 0 };
  const checkJobs = ({ key, context: { jobs } }: Peer) =>
    new Set(jobs.map(({ job }) => job)).size === jobs.length
      ? undefined
      : `${key} has applied an event twice: ${jobs.map(({ job }) => job).join()}`;
  const checkOperation = ({ input, output }: Operation) => {
    const { machine, key, id } = (input as MachineRequest).commands![0] as SendCommand;
    const [result] = (output ?? []) as readonly SendResult[];
    if (machine !== 'peer' || id === undefined) return undefined;
    if (result?.duplicate === true) sometimes['an event was resent with its id']++;
    const isApplied = observer.peers.get(key)?.context.jobs.some(({ job }) => job === id);
    return result === undefined || isApplied ? undefined : `${key} lacks the acknowledged ${id}`;
  };
  return {
    name: actorLawNames.events,
    sentence: 'An acknowledged event is applied, and an event with an id at most once.',
    watch: () => ({
      sometimes,
      appliedIn(applied) {
        observer.record(applied);
        sometimes['a move took several chunks'] = observer.partialChunks;
        return firstProblem(observer.changes, ([peer]) => checkJobs(peer));
      },
      ended: (history) => firstProblem(history, checkOperation),
    }),
  };
}

function resultLaw(observer: PeerObserver): GroupsLaw {
  const sometimes = { 'a deploy adapted an instance': 0, 'a rollback adapted an instance': 0 };
  const checkPrefix = (key: string, { jobs }: PeerContext) => {
    const current = observer.peers.get(key)?.context.jobs.slice(0, jobs.length) ?? [];
    const [before, after] = [jobs, current].map((list) => JSON.stringify(list));
    return before === after ? undefined : `the jobs of ${key} were ${before}, and are ${after}`;
  };
  const checkChange = ([peer, previous = peer]: PeerObserver['changes'][number]) => {
    if (peer.isEdited !== previous.isEdited)
      sometimes[`a ${peer.isEdited ? 'deploy' : 'rollback'} adapted an instance`]++;
    return checkPrefix(peer.key, previous.context);
  };
  const checkOperation = ({ input, output }: Operation) => {
    const { machine, key } = (input as MachineRequest).commands![0] as SendCommand;
    const context = (output as readonly SendResult[] | undefined)?.[0]?.snapshot?.context;
    return machine === 'peer' && context ? checkPrefix(key, context as never) : undefined;
  };
  return {
    name: actorLawNames.results,
    sentence:
      'What a step has stored stays, although another evaluation would give another result.',
    watch: () => ({
      sometimes,
      appliedIn: () => firstProblem(observer.changes, checkChange),
      ended: (history) => firstProblem(history, checkOperation),
    }),
  };
}

function messageLaw(observer: PeerObserver): GroupsLaw {
  const { peers } = observer;
  const sometimes = {
    'a message reached another group': 0,
    'an instance moved while its message was in flight': 0,
    'an instance moved while a message to it was in flight': 0,
  };
  const receivedBy = (peer: Peer | undefined, from: string) => peer?.context.received[from] ?? [];
  const inFlightCount = (from: string, to: string) =>
    (peers.get(from)?.context.sent[to] ?? 0) - receivedBy(peers.get(to), from).length;
  const check = ([peer, previous]: PeerObserver['changes'][number]) =>
    firstProblem(peers.values(), ({ key: from, group }) => {
      const numbers = receivedBy(peer, from);
      if (group !== peer.group && numbers.length > receivedBy(previous, from).length)
        sometimes['a message reached another group']++;
      if (hasMoved(peer, previous) && inFlightCount(peer.key, from) > 0)
        sometimes['an instance moved while its message was in flight']++;
      if (hasMoved(peer, previous) && inFlightCount(from, peer.key) > 0)
        sometimes['an instance moved while a message to it was in flight']++;
      const isInOrder = numbers.every((number, position) => number === position + 1);
      return isInOrder ? undefined : `${peer.key} has the messages ${numbers.join()} of ${from}`;
    });
  const findLostMessage = () =>
    firstProblem(peers.values(), ({ key, context: { sent } }) =>
      firstProblem(Object.keys(sent), (to) =>
        inFlightCount(key, to) === 0
          ? undefined
          : `${to} lacks ${inFlightCount(key, to)} messages of ${key}`,
      ),
    );
  return {
    name: actorLawNames.messages,
    sentence: 'Each message between two instances is applied exactly once, in the order sent.',
    watch: () => ({
      sometimes,
      appliedIn: () => firstProblem(observer.changes, check),
      isWaiting: () => findLostMessage() !== undefined,
      allLeftAlone: findLostMessage,
    }),
  };
}

/** Returns the timer that a peer or its child should have, given its state and machine version. */
function expectedTimer({ state, context, release }: Peer) {
  const { timedState, peerDelayMs, childDelayMs } = peerVersions[release as PeerVersion];
  if (state.value === timedState) return { enteredMs: context.enteredMs, delayMs: peerDelayMs };
  const child = state.actors?.find(({ id }) => id === 'child')?.state;
  if (child?.value !== 'preparing') return undefined;
  return { enteredMs: (child.context as unknown as ChildContext).enteredMs, delayMs: childDelayMs };
}

function timerLaw(observer: PeerObserver): GroupsLaw {
  const sometimes = {
    'an upgrade changed the timer of an instance': 0,
    'an upgrade changed the timer of a child': 0,
    'a timer moved to another group': 0,
    'a timer waited for the outbox': 0,
    'an instance moved to a group with a newer version': 0,
  };
  const countSituations = (peer: Peer, previous: Peer) => {
    const isUpgraded = peer.release > previous.release;
    const isMoved = hasMoved(peer, previous);
    const isGroupNewer = (observer.releases.get(peer.group) ?? 0) > previous.release;
    if (isMoved && isGroupNewer) sometimes['an instance moved to a group with a newer version']++;
    if (peer.timers.length === 0 || previous.timers.length === 0) return;
    if (peer.timers[0]!.heldUntilMs !== undefined) sometimes['a timer waited for the outbox']++;
    if (isMoved) sometimes['a timer moved to another group']++;
    if (!isUpgraded) return;
    const owner = peer.state.value === 'working' ? 'a child' : 'an instance';
    sometimes[`an upgrade changed the timer of ${owner}`]++;
  };
  /**
   * The start time of each timer, by peer, job, actor and entry time. The entry time alone is not
   * unique: a peer that moves to a group with a lagging clock passes the same times again.
   */
  const startsMs = new Map<string, number>();
  const deadlineOf = (peer: Peer, upgradeMs = Number.POSITIVE_INFINITY) => {
    const timer = expectedTimer(peer);
    if (timer === undefined) return undefined;
    const actor = peer.state.value === 'working' ? 'child' : 'root';
    const name = `${peer.key} ${peer.context.tokens.length} ${actor} ${timer.enteredMs}`;
    // With clock skew between groups, the upgrade's timestamp can precede the state's entry time.
    startsMs.set(name, Math.min(startsMs.get(name) ?? timer.enteredMs, upgradeMs));
    return startsMs.get(name)! + timer.delayMs + (peer.isEdited ? editedDelayMs : 0);
  };
  const check = ([peer, previous = peer]: PeerObserver['changes'][number]) => {
    countSituations(peer, previous);
    const { key, release, timers, group } = peer;
    const nowMs = observer.logTimesMs.get(group)!;
    const isUpgraded = release > previous.release || peer.isEdited !== previous.isEdited;
    const actual = timers.map(({ dueMs }) => dueMs).join();
    const expected = String(deadlineOf(peer, isUpgraded ? nowMs : undefined) ?? '');
    if (actual !== expected)
      return `${key} has the deadlines [${actual}], but version ${release} needs [${expected}]`;
    // A resume first fires the timers that were due when a held message arrived, which may have
    // been in a group whose clock is ahead.
    const heldMs = previous.inbox.map(({ atMs = 0 }) => atMs);
    const reachedMs = maxOf([nowMs, ...heldMs]);
    const earlyMs = isUpgraded || actual !== '' ? 0 : (deadlineOf(previous) ?? 0) - reachedMs;
    return earlyMs > 0 ? `a timer of ${key} fired ${earlyMs} ms early` : undefined;
  };
  const findUnscheduled = ({ machine }: AppliedInGroup) =>
    firstProblem(observer.servedKeys, (key) => {
      const [timer] = liveTimersOf(observer.peers.get(key) as Instance | undefined);
      // A server without the active code leaves the timers to another leader.
      if ((machine as unknown as Instances).deployment()?.lacksCode === true) return undefined;
      const isLate = timer !== undefined && (machine.dueMs!() ?? Infinity) > firesAtMs(timer);
      return isLate ? `no tick is due when the timer of ${key} expires` : undefined;
    });
  const findSharedNumber = () => {
    const timers = observer.servedKeys.flatMap((key) => observer.peers.get(key)?.timers ?? []);
    const isUnique = new Set(timers.map(({ number }) => number)).size === timers.length;
    return isUnique ? undefined : 'two timers of one group have the same number';
  };
  const findOutdated = () =>
    firstProblem(observer.peers.values(), ({ key, release, group, isEdited }) => {
      if (release < observer.releases.get(group)!) return `${key} is still at version ${release}`;
      const isGroupEdited = hasEdit(observer.charts.get(group)?.machines.get('peer'));
      return isEdited === isGroupEdited ? undefined : `${key} still follows other charts`;
    });
  return {
    name: actorLawNames.timers,
    sentence: 'An instance has exactly the timers that its version of the chart prescribes.',
    watch: () => ({
      sometimes,
      appliedIn: (applied) =>
        firstProblem(observer.changes, check) ?? findUnscheduled(applied) ?? findSharedNumber(),
      isWaiting: () => findOutdated() !== undefined,
      allLeftAlone: findOutdated,
    }),
  };
}

function activityLaw(observer: PeerObserver, allAttempts: readonly Attempt[]): GroupsLaw {
  const sometimes = {
    'an activity ran again': 0,
    'an activity ran again in another group': 0,
    'an activity ran through an upgrade': 0,
    'an interrupted attempt was counted': 0,
  };
  const sortedAttempts = (invocation: string) =>
    allAttempts.filter(({ input }) => input === invocation).sort((a, b) => a.attempt - b.attempt);
  const checkPair = (earlier: Attempt, later: Attempt) => {
    sometimes['an activity ran again']++;
    if (earlier.group !== later.group) sometimes['an activity ran again in another group']++;
    if (earlier.id === later.id && earlier.attempt < later.attempt && earlier.token < later.token)
      return undefined;
    return `attempt ${JSON.stringify(later)} follows ${JSON.stringify(earlier)}`;
  };
  const checkAttempts = () => {
    const payments = allAttempts.filter(({ activity }) => activity === 'pay');
    const invocations = [...new Set(payments.map(({ input }) => input as string))];
    const ids = new Set(invocations.map((invocation) => sortedAttempts(invocation)[0]!.id));
    if (ids.size < invocations.length) return 'two invocations have the same id';
    return firstProblem(invocations.map(sortedAttempts), (attempts) =>
      firstProblem(attempts.slice(1).entries(), ([n, later]) => checkPair(attempts[n]!, later)),
    );
  };
  const checkOutcomes = ({ key, context: { tokens } }: Peer) =>
    firstProblem(tokens.entries(), ([position, token]) => {
      if (token <= (tokens[position - 1] ?? 0)) return `${key} had the tokens ${tokens.join()}`;
      const last = sortedAttempts(invocationOf(key, position)).at(-1)?.token;
      if (token === last) return undefined;
      return `job ${position} of ${key} took the outcome of token ${token} instead of ${last}`;
    });
  return {
    name: actorLawNames.activities,
    sentence:
      'An activity runs at least once, under one id and rising tokens. Its last attempt counts.',
    watch: () => ({
      sometimes,
      appliedIn() {
        for (const [{ release, activities }, previous] of observer.changes) {
          const { interruptions = 0, failures = 0, attempt = 1 } = activities[0] ?? {};
          if (interruptions > 0) sometimes['an interrupted attempt was counted']++;
          if (interruptions + failures > attempt) return `${attempt} attempts ended too often`;
          if (activities[0]?.claim !== undefined && release > (previous?.release ?? release))
            sometimes['an activity ran through an upgrade']++;
        }
        return undefined;
      },
      ended: () => checkAttempts() ?? firstProblem(observer.peers.values(), checkOutcomes),
    }),
  };
}

function progressLaw(observer: PeerObserver): GroupsLaw {
  const sometimes = { 'a child finished its job': 0 };
  const check = ([{ key, state, context, reason }, previous]: PeerObserver['changes'][number]) => {
    if (state.status !== 'active') return `${key} has failed: ${JSON.stringify(reason)}`;
    const { tokens, announced } = context;
    if (tokens.length > (previous?.context.tokens.length ?? 0))
      sometimes['a child finished its job']++;
    const isPaying = state.actors?.some((actor) => actor.state?.value === 'paying') === true;
    const childCount = tokens.length + Number(isPaying);
    return announced === childCount
      ? undefined
      : `${key} has ${announced} events of ${childCount} children`;
  };
  const findBusyPeer = () =>
    firstProblem(observer.peers.values(), ({ key, state, timers, activities, group }) => {
      const dueMs = timers[0]?.dueMs ?? activities[0]?.notBeforeMs ?? 0;
      const isSkewed = dueMs > observer.logTimesMs.get(group)! + skewedTimerMs;
      return state.value === 'idle' || isSkewed
        ? undefined
        : `${key} is still ${state.value as string}`;
    });
  return {
    name: actorLawNames.progress,
    sentence: 'No instance fails, and once the faults are over, each one finishes all its jobs.',
    watch: () => ({
      sometimes,
      appliedIn: () => firstProblem(observer.changes, check),
      isWaiting: () => findBusyPeer() !== undefined,
      allLeftAlone: findBusyPeer,
    }),
  };
}
