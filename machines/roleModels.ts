/**
 * Finite test models of a Raft server and its roles, for `createTestModel` of `@xstate/test` and
 * `xstate/graph`.
 *
 * The statecharts that servers run have unbounded terms and logs, so a path search never ends on
 * them. These models describe the server `s1` of three in relative terms: a message has an older,
 * the same or a newer term, and a log is up to date or behind. They are written from Figure 2 and
 * share no code with the server, so they can serve as its specification.
 */
import { type AnyStateMachine, assign, setup } from 'xstate';

type RelativeTerm = 'older' | 'same' | 'newer';
type Peer = 's2' | 's3';

/** An input to the server. Messages without `from` come from `s2`. */
export type RoleModelEvent =
  /** No message arrives for so long that the timer of the server's role fires. */
  | { type: 'electionTimeout' }
  | { type: 'ClientRequest' }
  /** Asks whether the server would vote in the next term. */
  | { type: 'PreVoteRequest'; isLogBehind?: boolean }
  | { type: 'PreVoteResponse'; isRefused?: boolean }
  | { type: 'RequestVoteRequest'; from?: Peer; term?: RelativeTerm; isLogBehind?: boolean }
  | { type: 'RequestVoteResponse'; term?: RelativeTerm; isRefused?: boolean }
  /** The request `carries` a new entry, a commit of the whole log, or non-contiguous entries. */
  | { type: 'AppendEntriesRequest'; term?: RelativeTerm; carries?: 'entry' | 'commit' | 'gap' }
  /** Unless `isRefused` is set, the response acknowledges the leader's whole log. */
  | { type: 'AppendEntriesResponse'; term?: RelativeTerm; isRefused?: boolean };

/** The server's modelled state, and the outcome of the latest event. */
export interface RoleModelContext {
  readonly votedFor: 's1' | Peer | null;
  readonly leaderId: 's1' | 's2' | null;
  /** Whether a leader has sent a message since the last timeout, even in an earlier term. */
  readonly hasHeardLeader: boolean;
  /** Whether the log has entries after the commit index. */
  readonly hasUncommitted: boolean;
  /** The latest event. Keeping it in the state makes a shortest-path search cover every event. */
  readonly event: RoleModelEvent | null;
  readonly isNewTerm: boolean;
  readonly hasAppended: boolean;
  /** The server's response to the latest event, if it sent one. */
  readonly response: 'accepted' | 'rejected' | null;
}

/** The arguments for `createTestModel(model.machine, { events: model.events })`. */
export interface RoleModel {
  readonly machine: typeof serverChart;
  /** Returns the sample events that can happen in a state. */
  readonly events: (snapshot: { readonly value: unknown }) => RoleModelEvent[];
}

interface EventFields {
  readonly type: RoleModelEvent['type'];
  readonly from?: Peer;
  readonly term?: RelativeTerm;
  readonly isLogBehind?: boolean;
  readonly isRefused?: boolean;
  readonly carries?: 'entry' | 'commit' | 'gap';
}

interface Arguments {
  readonly context: RoleModelContext;
  readonly event: EventFields;
}

const clearedOutcome = { isNewTerm: false, hasAppended: false, response: null } as const;

/** Clears the context fields that describe the previous event, and adopts a newer term (§5.1). */
function receive({ event }: Arguments): Partial<RoleModelContext> {
  const newTerm = event.term === 'newer' ? { isNewTerm: true, votedFor: null, leaderId: null } : {};
  return { ...clearedOutcome, event: event as RoleModelEvent, ...newTerm };
}

/** Clears the context fields that describe the previous event, and changes nothing else. */
function ignoreEvent({ event }: Arguments): Partial<RoleModelContext> {
  return { ...clearedOutcome, event: event as RoleModelEvent };
}

/** Grants at most one vote in a term, to a candidate whose log is up to date (§5.2, §5.4.1). */
function answerVote({ context, event }: Arguments): Partial<RoleModelContext> {
  const { from = 's2', term, isLogBehind } = event;
  const isGranted = term !== 'older' && !isLogBehind && (context.votedFor ?? from) === from;
  return isGranted ? { response: 'accepted', votedFor: from } : { response: 'rejected' };
}

function hasLiveLeader({ context }: Arguments): boolean {
  return context.hasHeardLeader || context.leaderId === 's1';
}

/** Grants a pre-vote only if no leader is alive and the candidate is up to date (thesis §9.6). */
function answerPreVote({ context, event }: Arguments): Partial<RoleModelContext> {
  return {
    response: !hasLiveLeader({ context, event }) && !event.isLogBehind ? 'accepted' : 'rejected',
  };
}

/** Follows the sender, and accepts its entries if they continue the log (§5.3). */
function answerAppend({ event: { carries } }: Arguments): Partial<RoleModelContext> {
  const leaderContact = { leaderId: 's2', hasHeardLeader: true } as const;
  if (carries === 'gap') return { ...leaderContact, response: 'rejected' };
  const hasAppended = carries === 'entry';
  return { ...leaderContact, response: 'accepted', hasAppended, hasUncommitted: hasAppended };
}

const model = setup({
  types: { context: {} as RoleModelContext, events: {} as RoleModelEvent },
  guards: {
    isNewer: ({ event }: Arguments) => event.term === 'newer',
    isOlder: ({ event }: Arguments) => event.term === 'older',
    isGranted: ({ event }: Arguments) => event.term !== 'older' && event.isRefused !== true,
    grantsVote: (args: Arguments) => answerVote(args).response === 'accepted',
    hasLiveLeader,
  },
  actions: {
    receive: assign(receive),
    ignore: assign(ignoreEvent),
    answerVote: assign(answerVote),
    answerPreVote: assign(answerPreVote),
    answerAppend: assign(answerAppend),
    reject: assign({ response: 'rejected' }),
    forgetLeader: assign({ leaderId: null, hasHeardLeader: false }),
    startElection: assign({ isNewTerm: true, votedFor: 's1' }),
    becomeLeader: assign({ leaderId: 's1' }),
    append: assign({ hasAppended: true, hasUncommitted: true }),
    commit: assign({ hasUncommitted: false }),
  },
});

const ignore = { actions: 'ignore' } as const;
const stepDown = { guard: 'isNewer', target: 'follower', actions: 'receive' } as const;
const answerVoteRequest = { actions: ['receive', 'answerVote'] } as const;
const rejectAppend = { actions: ['receive', 'reject'] } as const;
const becomeFollower = { target: 'follower', actions: ['receive', 'answerAppend'] } as const;
const askForPreVotes = { target: 'preCandidate', actions: ['receive', 'forgetLeader'] } as const;

/** The default transitions of every role. A role may override them. */
const defaultTransitions = {
  ClientRequest: ignore,
  PreVoteRequest: { actions: ['receive', 'answerPreVote'] },
  PreVoteResponse: ignore,
  RequestVoteRequest: [
    { guard: 'hasLiveLeader', ...ignore }, //                   (thesis §4.2.3)
    { ...stepDown, ...answerVoteRequest },
    answerVoteRequest,
  ],
  RequestVoteResponse: [stepDown, ignore],
  AppendEntriesRequest: [{ guard: 'isOlder', ...rejectAppend }, becomeFollower],
  AppendEntriesResponse: [stepDown, ignore],
} as const;

const roles = {
  follower: model.createStateConfig({
    on: { ...defaultTransitions, electionTimeout: askForPreVotes },
  }),
  preCandidate: model.createStateConfig({
    on: {
      ...defaultTransitions,
      electionTimeout: askForPreVotes,
      RequestVoteRequest: [
        { ...stepDown, ...answerVoteRequest },
        { guard: 'grantsVote', target: 'follower', ...answerVoteRequest },
        answerVoteRequest,
      ],
      PreVoteResponse: [
        { guard: 'isGranted', target: 'candidate', actions: ['receive', 'startElection'] },
        ignore,
      ],
    },
  }),
  candidate: model.createStateConfig({
    on: {
      ...defaultTransitions,
      electionTimeout: askForPreVotes,
      RequestVoteResponse: [
        stepDown,
        { guard: 'isGranted', target: 'leader', actions: ['receive', 'becomeLeader', 'append'] },
        ignore,
      ],
    },
  }),
  leader: model.createStateConfig({
    on: {
      ...defaultTransitions,
      // Without a quorum, the leader steps down (thesis §6.2).
      electionTimeout: { target: 'follower', actions: ['receive', 'forgetLeader'] },
      ClientRequest: { actions: ['receive', 'append'] },
      AppendEntriesRequest: [{ guard: 'isNewer', ...becomeFollower }, rejectAppend],
      AppendEntriesResponse: [
        stepDown,
        { guard: 'isGranted', actions: ['receive', 'commit'] }, // two of three servers: a majority
        ignore,
      ],
    },
  }),
};

const start: RoleModelContext = {
  votedFor: null,
  leaderId: null,
  hasHeardLeader: false,
  hasUncommitted: true,
  event: null,
  ...clearedOutcome,
};

const serverChart = model.createMachine({
  id: 'server',
  initial: 'follower',
  context: start,
  states: roles,
});

function sampleEvents({ value: role }: { readonly value: unknown }): RoleModelEvent[] {
  const messagesOf = (term: RelativeTerm): RoleModelEvent[] => [
    { type: 'RequestVoteRequest', from: 's2', term },
    { type: 'RequestVoteRequest', from: 's3', term },
    { type: 'RequestVoteRequest', from: 's2', term, isLogBehind: true },
    { type: 'RequestVoteResponse', term },
    { type: 'RequestVoteResponse', term, isRefused: true },
    // By Election Safety, a leader never gets AppendEntries from its own term.
    ...(role === 'leader' && term === 'same' ? [] : (['entry', 'commit', 'gap'] as const)).map(
      (carries): RoleModelEvent => ({ type: 'AppendEntriesRequest', term, carries }),
    ),
    { type: 'AppendEntriesResponse', term },
    { type: 'AppendEntriesResponse', term, isRefused: true },
  ];
  return [
    { type: 'electionTimeout' },
    { type: 'ClientRequest' },
    { type: 'PreVoteRequest' },
    { type: 'PreVoteRequest', isLogBehind: true },
    { type: 'PreVoteResponse' },
    { type: 'PreVoteResponse', isRefused: true },
    ...(['same', 'newer', 'older'] as const).flatMap(messagesOf),
  ];
}

/** Returns the model of one role. The other roles are final states. */
function roleModel(role: keyof typeof roles, context: Partial<RoleModelContext>): RoleModel {
  const others = Object.fromEntries(Object.keys(roles).map((name) => [name, { type: 'final' }]));
  const machine: AnyStateMachine = model.createMachine({
    id: role,
    initial: role,
    context: { ...start, ...context },
    states: { ...others, [role]: roles[role] } as unknown as typeof roles,
  });
  return { machine: machine as typeof serverChart, events: sampleEvents };
}

/** The model of a whole server. It starts as a follower that has not voted and knows no leader. */
export const serverModel: RoleModel = { machine: serverChart, events: sampleEvents };
/** The model of a follower. Its paths end when the server takes another role. */
export const followerModel: RoleModel = roleModel('follower', {});
/** The model of a candidate that has just started an election. */
export const candidateModel: RoleModel = roleModel('candidate', { votedFor: 's1' });
/**
 * The model of a leader that has just been elected.
 *
 * @example
 * ```ts
 * import { leaderModel } from 'raftchart/machines';
 * import { createTestModel } from 'xstate/graph';
 *
 * const model = createTestModel(leaderModel.machine, { events: leaderModel.events });
 * console.log(model.getShortestPaths().length > 1); // true
 * ```
 */
export const leaderModel: RoleModel = roleModel('leader', { votedFor: 's1', leaderId: 's1' });
