/** The rare operations that runs aim at, and how a server's step shows each of their phases. */
import type { ServerStep } from '../../../../actors/serverActor.js';
import { changeState } from '../../../../machines/state/membershipChange.js';
import type { MessageType } from '../../../../machines/state/messages.js';

type PhaseTest = (step: ServerStep) => boolean;
type ChangeState = ReturnType<typeof changeState>;

const decoder = new TextDecoder();

const isLeader: PhaseTest = ({ after }) => after.context.leadership !== undefined;

const isElected: PhaseTest = (step) => isLeader(step) && !step.before!.context.leadership;

const hasNewConfiguration: PhaseTest = ({ before, after }) =>
  after.context.configuration.index > before!.context.configuration.index;

function appendsConfiguration(...states: readonly ChangeState[]): PhaseTest {
  return (step) =>
    isLeader(step) &&
    hasNewConfiguration(step) &&
    states.includes(changeState(step.after.context.configuration));
}

function commitsConfiguration(state: ChangeState): PhaseTest {
  return (step) => {
    const { configuration, commitIndex } = step.before!.context;
    const { index } = configuration;
    const isCommitted = commitIndex < index && index <= step.after.context.commitIndex;
    // The first entry of every log lists the initial members.
    return isLeader(step) && isCommitted && index > 1 && changeState(configuration) === state;
  };
}

function receives(type: MessageType): PhaseTest {
  return ({ event }) => event?.type === type;
}

/** Tests whether a leader appends a command whose JSON matches. It is not yet committed then. */
function appends(pattern: RegExp): PhaseTest {
  return (step) => {
    if (!isLeader(step)) return false;
    const { log } = step.after.context;
    for (let index = step.before!.context.log.lastIndex + 1; index <= log.lastIndex; index++)
      if (pattern.test(decoder.decode(log.entryAt(index)?.bytes))) return true;
    return false;
  };
}

const table = {
  change: {
    begun: appendsConfiguration('learning', 'joint'),
    received: (step) => !isLeader(step) && hasNewConfiguration(step),
    joint: appendsConfiguration('joint'),
    jointCommitted: commitsConfiguration('joint'),
    final: appendsConfiguration('settled'),
    finalCommitted: commitsConfiguration('settled'),
    inherited: (step) =>
      isElected(step) && changeState(step.after.context.configuration) !== 'settled',
  },
  transfer: {
    begun: ({ before, after }) =>
      after.context.leadership?.transfer !== undefined && !before!.context.leadership?.transfer,
    timeoutNow: receives('TimeoutNowRequest'),
    vote: ({ event }) => event?.type === 'RequestVoteRequest' && event.isTransfer,
    elected: isElected,
  },
  installation: {
    sent: ({ effects }) => effects.some(({ type }) => type === 'sendChunk'),
    chunk: receives('InstallSnapshotRequest'),
    lastChunk: ({ effects }) => effects.some((it) => it.type === 'storeChunk' && it.isLast),
    stored: ({ event }) => event?.type === 'snapshotStored',
    acknowledged: ({ event }) => event?.type === 'InstallSnapshotResponse' && event.isInstalled,
  },
  move: {
    begun: appends(/"@shards":.*"order":"begin"/u),
    chunk: appends(/"@shards":.*"order":"(?:stage|decide)"/u),
    decided: appends(/"@shards":.*"order":"decide"/u),
    ended: appends(/"@shards":.*"order":"end"/u),
  },
  deploy: {
    switched: appends(/"duty":"upgrade"|"activation":/u),
    chartsActivated: appends(/"activation":/u),
  },
  claim: {
    offered: appends(/"duty":"assign"/u),
    accepted: appends(/"duty":"begin"/u),
    settled: appends(/"duty":"settle(?:All)?"/u),
  },
} satisfies Record<string, Record<string, PhaseTest>>;

export type OperationName = keyof typeof table;

export const phaseTests: Readonly<Record<OperationName, Readonly<Record<string, PhaseTest>>>> =
  table;
