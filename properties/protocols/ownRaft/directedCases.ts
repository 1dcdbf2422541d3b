/**
 * For each rule of the paper's Figures 2 and 13, a schedule in which its omission violates an
 * invariant. The rules that only progress needs are left to the check after each schedule.
 */
import type { Case } from '../../../sim/format/scheduleFormat.js';
import { type Director, direct, type Script } from './director.js';
import { quietMsOf } from './peerSchedules.js';
import type { LabPart, MakePeer } from './raftPeer.js';

const [a, b, c, d, e] = [0, 1, 2, 3, 4];

/** A slower acting server suits implementations whose handlers wait for timers. */
const speeds = [16, 4];

/** More than one request holds, if an implementation has small batches. */
const manyEntries = 20;

/** Yields the case of each script that needs no more than `lab`. */
export function* directedCases(
  make: MakePeer,
  lab: LabPart,
  electionMs: number,
  seed: number,
): Generator<Case<unknown>> {
  const scripts = Object.entries(scriptsByLab).flatMap(([part, list]) => (part <= lab ? list : []));
  for (const speed of speeds)
    for (const script of scripts) {
      const found = direct(make, script, { electionMs, speed }, seed++);
      yield { ...found, schedule: { ...found.schedule, quietMs: quietMsOf(electionMs) } };
    }
}

/** Makes `leader` the leader of equal logs. */
function establish(director: Director, leader: number, followers: readonly number[]): void {
  director.elect(leader, followers);
  director.replicate(leader, followers);
  director.catchUp(leader, followers);
}

// ---- Elections

/**
 * RequestVote, rule 2: one vote in a term, including a candidate's own. The requests of b arrive
 * after the votes for a, or after a's first request as leader. Voters that lag reject that request,
 * so a no-op in it cannot hide a second vote.
 */
const rivalCandidates = (roundTrips: 1 | 2, { votersLag = false } = {}): Script => ({
  servers: votersLag ? 5 : 3,
  run(director) {
    const voters = votersLag ? [c, d] : [c];
    if (votersLag) {
      establish(director, e, [a, b, c, d]);
      director.replicate(e, [a, b]);
    }
    director.campaign(b, [a, ...voters]);
    const deliverRequests = director.hold([b], [a, ...voters]);
    director.campaign(a, voters);
    if (roundTrips === 2) director.hold(voters, [a])();
    const deliverResponses = director.hold(voters, [a]);
    deliverRequests();
    const deliverVotes = director.hold([a, ...voters], [b]);
    deliverResponses();
    director.wait();
    deliverVotes();
  },
});

/**
 * State: the winner a and its voter c restart, and then get b's request of the same term. It must
 * leave first if a pre-vote would tell b that term, and last if a crash fails pending calls.
 */
const restartedVoters = (rivalCampaigns: 'first' | 'last'): Script => ({
  servers: 3,
  run(director) {
    const campaign = () => {
      director.campaign(b, [a, c]);
      return director.hold([b], [a, c]);
    };
    const deliverRequests = rivalCampaigns === 'first' ? campaign() : undefined;
    director.elect(a, [c]);
    director.hold([a], [c], () => {
      director.restart(a, c);
      (deliverRequests ?? campaign())();
      director.wait();
    });
  },
});

/** Candidates: all servers are candidates whose requests were lost, so one must try again. */
const splitVote: Script = {
  servers: 2,
  run(director) {
    // With pre-votes, b's first attempt only tells it the term.
    for (const candidate of [a, b, b]) {
      director.campaign(candidate, [candidate === a ? b : a]);
      director.connect(a);
      director.wait();
    }
  },
};

/** RequestVote, rule 1: a request reaches d in a later term, in which d has not voted. */
const lateCandidate: Script = {
  servers: 5,
  run(director) {
    director.campaign(b, [d, e]);
    const deliverRequest = director.hold([b], [d]);
    director.hold([e], [b])();
    director.campaign(a, [c, d]);
    director.hold([c, d], [a])();
    director.catchUp(a, [c]);
    director.hold([a], [c, d, e], () => director.campaign(c, [a, d, e]));
    director.hold([c], [d]);
    director.hold([d], [c]);
    deliverRequest();
  },
};

/** Candidates: half of the votes are no majority, even with duplicates or an earlier term's. */
const tooFewVotes: Script = {
  servers: 4,
  run(director) {
    for (const voter of [b, c]) {
      director.campaign(a, [b, c, d]);
      director.connect(a, voter);
      director.duplicate(() => director.wait());
    }
  },
};

/** Candidates: the votes of one term arrive in the next. */
const lateVotes: Script = {
  servers: 3,
  run(director) {
    director.campaign(a, [b, c]);
    const deliverVotes = director.hold([b, c], [a]);
    director.campaign(a, [b, c]);
    director.hold([a], [b, c]);
    deliverVotes();
  },
};

// ---- Logs

/**
 * RequestVote, rule 2, and State: c lacks an entry that has just been committed, and needs the
 * vote of the leader a or the follower b. Both must have saved the entry.
 */
const shorterCandidate = (voter: number, { restarts = false } = {}): Script => ({
  servers: 3,
  run(director) {
    establish(director, a, [b, c]);
    director.replicate(a, [b]);
    if (restarts) director.restart(a, b);
    else director.catchUp(a, [b]);
    director.elect(c, [voter]);
  },
});

/**
 * AppendEntries, rule 1, and All Servers: the requests of a deposed leader reach c, which must not
 * forget its term in a restart. Then that leader campaigns with a longer log of an older term.
 */
const deposedLeader = ({ restarts = false } = {}): Script => ({
  servers: 3,
  run(director) {
    establish(director, a, [b, c]);
    const deliverRequests = director.hold([a], [c], () => director.replicate(a, [c], 4));
    director.elect(b, [c]);
    director.replicate(b, [c]);
    director.connect(b);
    if (restarts) director.restart(c);
    deliverRequests();
    director.elect(a, [c]);
  },
});

/**
 * AppendEntries, rules 2 to 5, and InstallSnapshot, rules 5, 7 and 8: a returns with `count`
 * entries that the others have replaced. The leader b knows where the logs differ; c does not.
 */
const divergentFollower = (count: number, leader: number, { restarts = false } = {}): Script => ({
  servers: 3,
  run(director) {
    const other = leader === b ? c : b;
    establish(director, a, [b, c]);
    director.replicate(a, [], count);
    director.elect(b, [c]);
    director.replicate(b, [c], 3);
    director.catchUp(b, [c]);
    if (leader === c) director.elect(c, [a]);
    director.catchUp(leader, [a]);
    if (restarts) director.restart(a);
    director.replicate(leader, [a]);
    director.elect(other, [a]);
  },
});

/** AppendEntries, rule 5: a gets a request whose entries match, and whose leaderCommit is later. */
const conflictAfterRequest: Script = {
  servers: 3,
  run(director) {
    establish(director, a, [b, c]);
    director.replicate(a, [b, c], 7 * manyEntries);
    director.wait();
    director.replicate(a, [], manyEntries);
    director.hold([b], [a], () => director.catchUp(a, [b]));
    director.replicate(a, []);
    director.elect(b, [c]);
    director.replicate(b, [c]);
    director.catchUp(b, [c]);
    director.elect(c, [a]);
    director.replicate(c, [a]);
  },
};

/** State: a restarts with uncommitted entries, and must then save the one that replaces them. */
const replacedEntry: Script = {
  servers: 3,
  run(director) {
    establish(director, a, [b, c]);
    director.replicate(a, [], 2);
    director.wait();
    director.restart(a);
    director.elect(b, [c]);
    director.replicate(b, [a]);
    director.restart(a);
    director.elect(a, [c]);
  },
};

/** AppendEntries, rules 3 and 4, and InstallSnapshot: b receives old requests after newer ones. */
const repeatedRequests: Script = {
  servers: 3,
  run(director) {
    establish(director, a, [b, c]);
    const deliverRequests = director.hold([a], [b], () => {
      director.replicate(a, [b, c]);
      director.catchUp(a, [b, c]);
    });
    director.duplicate(() => director.replicate(a, [b]));
    director.replicate(a, [b]);
    director.catchUp(a, [b]);
    director.replicate(a, [b]);
    deliverRequests();
    director.elect(b, [c]);
  },
};

/** AppendEntries, rule 3: an old heartbeat reaches b just after its entry has been committed. */
const lateHeartbeat: Script = {
  servers: 3,
  run(director) {
    establish(director, a, [b, c]);
    const deliverHeartbeat = director.hold([a], [b]);
    director.replicate(a, [b]);
    deliverHeartbeat();
    director.elect(b, [c]);
  },
};

/** Leaders: half of the copies are no majority, even with duplicates of their responses. */
const tooFewCopies: Script = {
  servers: 4,
  run(director) {
    establish(director, a, [b, c, d]);
    director.duplicate(() => director.replicate(a, [b]));
  },
};

/** Leaders: a response confirms its own request, and not what the leader has appended since. */
const lateResponse: Script = {
  servers: 3,
  run(director) {
    establish(director, a, [b, c]);
    const deliverResponses = director.hold([b], [a], () => director.replicate(a, [b]));
    director.replicate(a, []);
    deliverResponses();
    director.elect(b, [c]);
    director.replicate(b, [c]);
  },
};

/** Leaders: Figure 8. Many old entries may reach c in an earlier request than a's no-op. */
const entryOfEarlierTerm = (count: number): Script => ({
  servers: 3,
  run(director) {
    establish(director, a, [b, c]);
    director.replicate(a, [], count);
    director.elect(b, [c]);
    director.replicate(b, []);
    director.elect(a, [c]);
    director.catchUp(a, [c]);
    director.elect(b, [c]);
    director.replicate(b, [c]);
  },
});

/**
 * State: nextIndex and matchIndex are reset after an election. Only b has confirmed entries of a,
 * which c then replaces. If b's responses are late, they arrive when a leads again.
 */
const returningLeader = ({ areResponsesLate = false } = {}): Script => ({
  servers: 5,
  run(director) {
    establish(director, a, [b, c, d, e]);
    director.replicate(a, [], 5);
    const deliverResponses = director.hold(areResponsesLate ? [b] : [], [a], () =>
      director.catchUp(a, [b]),
    );
    director.elect(c, [d, e]);
    director.replicate(c, [a, d, e]);
    director.catchUp(c, [a, d, e]);
    director.elect(a, [d, e]);
    director.wait();
    director.replicate(a, [], 4);
    deliverResponses();
    director.replicate(a, [d]);
    director.elect(c, [b, e]);
    director.replicate(c, [b, e]);
  },
});

/**
 * InstallSnapshot, rule 6: b gets a snapshot of a prefix of its log, because its responses are
 * late. They then commit an entry after that prefix.
 */
const snapshotOfPrefix: Script = {
  servers: 3,
  run(director) {
    establish(director, a, [b, c]);
    const deliverResponses = director.hold([b], [a], () => {
      const commitPrefix = director.hold([c], [a], () => director.replicate(a, [b, c]));
      director.replicate(a, [b]);
      commitPrefix();
      director.catchUp(a, []);
      director.catchUp(a, [b]);
    });
    deliverResponses();
    director.elect(b, [c]);
    director.replicate(b, [c]);
  },
};

/** InstallSnapshot: a snapshot is newer than b's own, but older than what b has applied. */
const lateSnapshot: Script = {
  servers: 3,
  snapshotWaits: [2, 8, 0],
  run(director) {
    establish(director, a, [b, c]);
    director.hold([b], [a], () => {
      for (let round = 0; round < 4; round++) {
        director.replicate(a, [b, c]);
        director.wait();
      }
    });
  },
};

const scriptsByLab: Readonly<Record<LabPart, readonly Script[]>> = {
  '2A': [rivalCandidates(1), rivalCandidates(2), tooFewVotes, lateVotes, lateCandidate, splitVote],
  '2B': [
    rivalCandidates(2, { votersLag: true }),
    shorterCandidate(b),
    deposedLeader(),
    divergentFollower(0, c),
    divergentFollower(8, b),
    divergentFollower(8, c),
    conflictAfterRequest,
    repeatedRequests,
    lateHeartbeat,
    tooFewCopies,
    lateResponse,
    entryOfEarlierTerm(1),
    entryOfEarlierTerm(manyEntries),
    returningLeader(),
    returningLeader({ areResponsesLate: true }),
  ],
  '2C': [
    restartedVoters('first'),
    restartedVoters('last'),
    shorterCandidate(a, { restarts: true }),
    shorterCandidate(b, { restarts: true }),
    deposedLeader({ restarts: true }),
    replacedEntry,
  ],
  '2D': [
    shorterCandidate(b),
    shorterCandidate(a, { restarts: true }),
    divergentFollower(8, b, { restarts: true }),
    repeatedRequests,
    snapshotOfPrefix,
    lateSnapshot,
  ].map((script) => ({ ...script, hasSnapshots: true })),
};
