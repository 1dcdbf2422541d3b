/**
 * Finds the first step of a failed run that breaks a rule of the paper's Figure 2.
 *
 * An invariant often fails long after its cause, at a server that did nothing wrong. The checks
 * here use terms, logs and applied entries, and the fields of messages that are named about as in
 * the paper. Names can mislead, so these checks only explain a failure, and never cause one.
 */
import type { Violation } from '../../../sim/law.js';
import type { WrongStep } from '../../../ui/runPage/runViewModel.js';
import { type PaperRule, paperRules } from './paperRules.js';
import { entryAt, entryText, type PeerLaw, type PeerView } from './peerInvariants.js';
import type { PeerEntry } from './raftPeer.js';

export interface StepMessage {
  readonly type: string;
  readonly json: string;
  /** The receiver of a sent message, or the sender of a received one. */
  readonly peer: string;
  /** For a received message, the step that sent it. */
  readonly sentIn?: PeerStep | undefined;
  /** For a sent response, its request, if that is known. */
  readonly request?: StepMessage | undefined;
}

/** A server after a step, with the step's messages. */
export interface PeerStep extends PeerView {
  /** The index of the step's event. */
  readonly event: number;
  readonly at: number;
  readonly isLeader: boolean;
  readonly snapshotIndex: number;
  readonly isReady: boolean;
  readonly isRestart: boolean;
  /** The same server's previous step. */
  readonly previous: PeerStep | undefined;
  readonly received: StepMessage | undefined;
  readonly sent: readonly StepMessage[];
}

type Mistake = readonly [step: PeerStep, rule: PaperRule, action: string];

interface History {
  readonly steps: readonly PeerStep[];
  readonly violation: Violation;
  readonly majority: number;
  /** The index of the entry that the violation is about. */
  readonly index: number;
}

/** Yields mistakes in the order of their steps. */
type Check = (history: History) => Iterable<Mistake>;

const electionChecks: readonly Check[] = [lostTerms, doubleVotes, earlyLeaders];
const logChecks: readonly Check[] = [
  ...electionChecks,
  votesForOlderLogs,
  appendsOfFollowers,
  staleAppends,
  falseAcknowledgements,
  lostEntries,
  earlyCommits,
];

/** The checks whose mistakes can cause each violation. */
const checksByLaw: Partial<Record<PeerLaw, readonly Check[]>> = {
  'Election Safety': electionChecks,
  'Majority Vote': [earlyLeaders],
  'Log Matching': logChecks,
  'Leader Completeness': logChecks,
  'State Machine Safety': logChecks,
  'Majority Commit': logChecks,
  Progress: [ignoredTerms, staleAppends, missingElections, repeatedRequests],
  'Applied In Order': [],
  'No Exception': [],
};

export function findWrongStep(
  steps: readonly PeerStep[],
  servers: number,
  violation: Violation,
): WrongStep | undefined {
  const index = Number(/(?:at index|^entry) (\d+)/u.exec(violation.detail)?.[1]);
  const history = { steps, violation, majority: (servers >> 1) + 1, index };
  const checks = checksByLaw[violation.law as PeerLaw] ?? [ignoredTerms, staleAppends];
  const [first] = checks
    .flatMap((check) => (isAboutSnapshot(violation) ? [] : [...check(history)]))
    .sort(([a], [b]) => a.event - b.event);
  const entry = index > 0 && { index };
  if (first !== undefined) {
    const [{ event, id }, rule, action] = first;
    return { event, rule: paperRules[rule], detail: `${id} ${action}`, ...entry };
  }
  const last = steps.findLast(({ id }) => id === violation.server);
  const rule = last && ruleOfLastStep(last, violation);
  return rule && { event: last.event, rule: paperRules[rule], detail: violation.detail, ...entry };
}

const isAboutSnapshot = ({ detail }: Violation): boolean => detail.includes('applied a snapshot');

/** Returns the rule that the violating step itself breaks, if that follows from the violation. */
function ruleOfLastStep(step: PeerStep, violation: Violation): PaperRule | undefined {
  const { law } = violation;
  if (isAboutSnapshot(violation)) return 'snapshot';
  if (law === 'Applied In Order') return 'applyOrder';
  if (step.isLeader || step.isRestart || step.log === undefined) return undefined;
  if (violation.detail.includes('after a snapshot')) return 'snapshotSuffix';
  if (law === 'Log Matching') return 'appendEntries';
  return law === 'State Machine Safety' ? 'followerCommit' : undefined;
}

// ---- Reading messages

/** Returns the first field with a matching name, also one level down, as in `{ type, args }`. */
function fieldOf({ json }: StepMessage, name: RegExp): unknown {
  const fieldsOf = (value: unknown) =>
    typeof value === 'object' && !Array.isArray(value) ? Object.entries(value ?? {}) : [];
  const fields = fieldsOf(JSON.parse(json));
  const nested = fields.flatMap(([, value]) => fieldsOf(value));
  return [...fields, ...nested].find(([key]) => name.test(key))?.[1];
}

const termOf = (message: StepMessage): number => Number(fieldOf(message, /^term$/iu));
const verdictOf = (message: StepMessage): unknown => fieldOf(message, /grant|^success$|^ok$/iu);
const isAboutVote = ({ type }: StepMessage): boolean => /vote/iu.test(type);
const isAboutAppend = ({ type }: StepMessage): boolean => /append|heartbeat/iu.test(type);

/** Yields each response that grants a vote. A pre-vote is for a term that has not begun. */
function* votesIn(steps: readonly PeerStep[]): Iterable<[voter: PeerStep, candidate: PeerStep]> {
  for (const step of steps)
    for (const response of step.sent) {
      const { request } = response;
      if (request?.sentIn === undefined || !isAboutVote(request)) continue;
      const isPreVote = /pre/iu.test(request.type) || termOf(request) > request.sentIn.term;
      if (!isPreVote && verdictOf(response) === true) yield [step, request.sentIn];
    }
}

function findBack(
  from: PeerStep | undefined,
  matches: (step: PeerStep) => boolean,
): PeerStep | undefined {
  let step = from;
  while (step !== undefined && !matches(step)) step = step.previous;
  return step;
}

/** Returns the last earlier step that has responded. Whatever came later may be lost in a crash. */
function lastResponse({ previous }: PeerStep): PeerStep | undefined {
  return findBack(
    previous,
    ({ sent, isLeader }) => isLeader || sent.some(({ request }) => request),
  );
}

// ---- Terms and elections

function* lostTerms({ steps }: History): Iterable<Mistake> {
  for (const step of steps) {
    const { term, isRestart } = step;
    const earlier = (isRestart ? lastResponse(step) : step.previous)?.term ?? term;
    if (term >= earlier) continue;
    if (isRestart) yield [step, 'persistence', `restarted in term ${term}, after term ${earlier}`];
    else yield [step, 'monotonicTerm', `went from term ${earlier} back to term ${term}`];
  }
}

/** A server may take this long to act on a message, such as while it waits for a lock. */
const handlingMs = 50;

/** A server may ignore the term of a vote request (thesis §4.2.3), so only appends count. */
function* ignoredTerms({ steps }: History): Iterable<Mistake> {
  const behind = new Map<string, PeerStep>();
  for (const step of steps) {
    const { id, at, term, received, isRestart } = step;
    const since = behind.get(id);
    if (since === undefined) {
      const isRequest = step.sent.some(({ request }) => request === received);
      if (received && isRequest && isAboutAppend(received) && termOf(received) > term)
        behind.set(id, step);
    } else if (isRestart || term >= termOf(since.received!)) behind.delete(id);
    else if (at > since.at + handlingMs) {
      const newer = termOf(since.received!);
      behind.delete(id);
      yield [since, 'newerTerm', `stayed in term ${term} after a message of term ${newer}`];
    }
  }
}

function* doubleVotes({ steps }: History): Iterable<Mistake> {
  const ownVotes = steps
    .filter(({ isLeader, previous }) => isLeader && previous?.isLeader === false)
    .map((step) => findBack(step, ({ term, previous }) => term !== previous?.term)!)
    .map((step) => [step, step] as const);
  const firstVotes = new Map<string, readonly [PeerStep, PeerStep]>();
  for (const vote of [...votesIn(steps), ...ownVotes].sort(([a], [b]) => a.event - b.event)) {
    const [step, { id, term }] = vote;
    const key = `${step.id} ${term}`;
    const [firstStep, firstCandidate] = firstVotes.get(key) ?? vote;
    firstVotes.set(key, [firstStep, firstCandidate]);
    if (firstCandidate.id === id || step.id === id) continue;
    const action = `voted for ${id} in term ${term}, after its vote for ${firstCandidate.id}`;
    const hasRestarted = findBack(step, ({ isRestart }) => isRestart)!.event > firstStep.event;
    yield hasRestarted
      ? [step, 'persistence', `${action} and a restart`]
      : [step, 'oneVote', action];
  }
}

/** Counts each message of the term that may be a vote, which is an upper bound on the votes. */
function* earlyLeaders({ steps, majority }: History): Iterable<Mistake> {
  const votersByTerm = new Map<string, Set<string>>();
  for (const step of steps) {
    const { id, term, received, isLeader, previous } = step;
    const voters = votersByTerm.get(`${id} ${term}`) ?? new Set([id]);
    votersByTerm.set(`${id} ${term}`, voters);
    if (received !== undefined && (received.sentIn?.term ?? term) >= term) {
      const isRequest =
        isAboutVote(received) && step.sent.some(({ request }) => request === received);
      if (!isRequest && !isAboutAppend(received) && verdictOf(received) !== false)
        voters.add(received.peer);
    }
    if (!isLeader || voters.size >= majority || (previous?.isLeader && previous.term === term))
      continue;
    const votes = `at most ${voters.size} of the ${majority} votes that it needs`;
    yield [step, 'voteMajority', `became leader of term ${term} with ${votes}`];
  }
}

function* votesForOlderLogs({ steps }: History): Iterable<Mistake> {
  for (const [step, candidate] of votesIn(steps)) {
    const [own, theirs] = [lastEntryOf(step, steps), lastEntryOf(candidate, steps)];
    if (own === undefined || own.term >= candidate.term) continue;
    if (compareEnds(theirs, own) >= 0 || (!theirs && isCompacted(candidate))) continue;
    const log = theirs ? `ends with ${entryText(theirs)}` : 'is empty';
    yield [
      step,
      'upToDate',
      `has ${entryText(own)}, but voted for ${candidate.id}, whose log ${log}`,
    ];
  }
}

/** The last entry of a snapshot is known from a server that has applied it. */
function lastEntryOf(step: PeerStep, steps: readonly PeerStep[]): PeerEntry | undefined {
  if (!isCompacted(step)) return step.log?.at(-1);
  const index = step.snapshotIndex;
  const applier = steps.find((other) => other.lastApplied >= index && entryAt(other, index));
  return applier && entryAt(applier, index);
}

function compareEnds(a: PeerEntry | undefined, b: PeerEntry | undefined): number {
  return (a?.term ?? 0) - (b?.term ?? 0) || (a?.index ?? 0) - (b?.index ?? 0);
}

/** Whether the last entry is in the snapshot, where `getLog` does not show it. */
function isCompacted({ log, hasSnapshot }: PeerStep): boolean {
  return hasSnapshot && log?.length === 0;
}

// ---- Progress

/** Returns the steps of the run's second half, which is long after the last fault. */
function quietSteps({ steps, violation }: History): readonly PeerStep[] {
  return steps.filter(({ at }) => at > violation.at / 2);
}

function* missingElections(history: History): Iterable<Mistake> {
  const { steps, violation } = history;
  if (!violation.detail.includes('no server leads')) return;
  const quiet = quietSteps(history);
  if (quiet.some(({ isLeader }) => isLeader)) return;
  if (quiet.every(({ sent }) => sent.length === 0)) {
    const last = steps.findLast(
      ({ id, term, previous }) => id === violation.server && term !== previous?.term,
    );
    if (last?.isReady)
      yield [last, 'electionTimeout', `stayed in term ${last.term} from here on, without a leader`];
  }
  for (const step of quiet) {
    const { received, previous, term, log, sent } = step;
    const candidate = received?.sentIn;
    if (candidate?.term !== term || previous?.term === term || !isAboutVote(received!)) continue;
    if (!log || isCompacted(step) || compareEnds(candidate.log?.at(-1), log.at(-1)) < 0) continue;
    if (sent.some((response) => response.request === received && verdictOf(response) === false))
      yield [step, 'freshVote', `refused ${candidate.id}, its first candidate of term ${term}`];
  }
}

function* repeatedRequests(history: History): Iterable<Mistake> {
  const { server } = history.violation;
  const responses = history.steps
    .filter(({ id }) => id === server)
    .flatMap((step) =>
      step.sent.map((response) => ({ step, response, entry: previousEntryOf(response.request) })),
    );
  const quiet = new Set(quietSteps(history));
  if (responses.filter(({ step }) => quiet.has(step)).length < 2) return;
  const lastEntry = responses.at(-1)?.entry;
  const start = responses.findLastIndex(
    ({ entry, response }) => entry !== lastEntry || verdictOf(response) !== false,
  );
  if (responses[start] && quiet.has(responses[start].step)) return;
  const repeated = responses.slice(start + 1);
  const [first] = repeated;
  const leader = responses.at(-1)?.response.request?.sentIn;
  // The leader can back up only after a rejection has reached it.
  const rejected = history.steps.find(
    ({ id, received }) =>
      id === leader?.id &&
      repeated.some(({ step }) => step === received?.sentIn && step.term === leader.term),
  );
  const second =
    rejected &&
    repeated.find(({ response }) => (response.request?.sentIn?.event ?? 0) >= rejected.event);
  if (first?.entry === undefined || second === undefined || mayHold(first.step, first.entry))
    return;
  const action = `keeps sending ${server} what follows ${entryText(first.entry)}, which it lacks`;
  yield [second.response.request!.sentIn!, 'retry', action];
}

// ---- Logs

/** Returns the leader's entry at the request's `prevLogIndex`. */
function previousEntryOf(request: StepMessage | undefined): PeerEntry | undefined {
  return request?.sentIn && entryAt(request.sentIn, Number(fieldOf(request, /^prev.*index$/iu)));
}

function* appendsOfFollowers({ steps }: History): Iterable<Mistake> {
  const ledTerms = new Set<string>();
  for (const step of steps) {
    const { id, term, isLeader, sent } = step;
    if (isLeader) ledTerms.add(`${id} ${term}`);
    if (ledTerms.has(`${id} ${term}`)) continue;
    const append = sent.find(
      (message) =>
        isAboutAppend(message) &&
        termOf(message) === term &&
        verdictOf(message) === undefined &&
        message.request === undefined &&
        Array.isArray(fieldOf(message, /^entries$/iu)),
    );
    if (append)
      yield [step, 'leadersOnly', `sent ${append.type} in term ${term}, which it does not lead`];
  }
}

function* staleAppends({ steps }: History): Iterable<Mistake> {
  for (const step of steps) {
    const { received, previous, log, sent } = step;
    if (!received || !previous || !isAboutAppend(received)) continue;
    const response = sent.find(({ request }) => request === received);
    if (!response || !(termOf(received) < previous.term)) continue;
    if (log === previous.log && verdictOf(response) !== true) continue;
    const action = `accepted a request of term ${termOf(received)} in term ${previous.term}`;
    yield [step, 'staleLeader', action];
  }
}

function* falseAcknowledgements({ steps }: History): Iterable<Mistake> {
  for (const step of steps)
    for (const response of step.sent) {
      const { request } = response;
      if (request?.sentIn?.term !== step.term || verdictOf(response) !== true) continue;
      const previous = previousEntryOf(request);
      if (previous === undefined || mayHold(step, previous)) continue;
      const action = `accepted a request that follows ${entryText(previous)}, which it lacks`;
      yield [step, 'previousEntry', action];
    }
}

/** An entry that `getLog` does not show may be in the snapshot. */
function mayHold(step: PeerStep, { index, term }: PeerEntry): boolean {
  const entry = entryAt(step, index);
  if (entry !== undefined) return entry.term === term;
  if (step.snapshotIndex > 0) return index <= step.snapshotIndex;
  return step.hasSnapshot && index < (step.log?.[0]?.index ?? Number.POSITIVE_INFINITY);
}

function* lostEntries({ steps, index }: History): Iterable<Mistake> {
  const leaders = new Map<number, PeerStep>();
  for (const step of steps) {
    if (step.isLeader) leaders.set(step.term, step);
    const earlier = step.isRestart ? lastResponse(step) : step.previous;
    const entry = earlier && entryAt(earlier, index);
    if (entry === undefined || mayHold(step, entry)) continue;
    const leader = leaders.get(step.term);
    if (step.isRestart) {
      // A leader may write its own log in parallel to the followers (thesis §10.2.1).
      if (!earlier!.isLeader || earlier!.lastApplied >= index)
        yield [step, 'persistence', `restarted without ${entryText(entry)}`];
    } else if (leader !== undefined && entryAt(leader, index)?.term === entry.term)
      yield [step, 'conflictsOnly', `deleted ${entryText(entry)}, which its leader has too`];
  }
}

/** An index is committed once a majority has stored it, or a later entry, in that entry's term. */
function* earlyCommits({ steps, majority, index }: History): Iterable<Mistake> {
  const first = steps.find(({ lastApplied }) => lastApplied >= index);
  const entry = first && entryAt(first, index);
  if (first === undefined || entry === undefined) return;
  const holding = steps.filter(
    (step) => step.event <= first.event && entryAt(step, index)?.term === entry.term,
  );
  const countServers = (list: readonly PeerStep[]) => new Set(list.map(({ id }) => id)).size;
  const current = holding.filter(({ term, log }) => log!.at(-1)!.term === term);
  for (const term of new Set(current.map((step) => step.term)))
    if (countServers(current.filter((step) => step.term === term)) >= majority) return;
  const count = countServers(holding);
  const action = `applied ${entryText(entry)}`;
  if (!first.isLeader) yield [first, 'followerCommit', `${action}, which was not committed`];
  else if (count < majority)
    yield [
      first,
      'commitMajority',
      `${action} with ${count} of the ${majority} copies that it needs`,
    ];
  else
    yield [
      first,
      'commitTerm',
      `${action}, although no majority had an entry of its term ${first.term}`,
    ];
}
