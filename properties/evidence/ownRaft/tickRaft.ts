/**
 * A Raft in the style of production libraries: logical ticks, pre-votes, voters that stay with a
 * live leader, a no-op in each term, small batches, and an outbox that waits for the disk. Its
 * messages do not use the paper's names.
 */
import type { PeerEntry, RaftHost, RaftPeer } from '../../protocols/ownRaft/raftPeer.js';
import type { Omission } from './omissions.js';

const tickMs = 20;
const heartbeatTicks = 7;
const electionTicks = 20;
const batchSizeMin = 4;

export function tickRaft(host: RaftHost, omitted?: Omission): RaftPeer {
  const { me, peers, persister } = host;
  const omits = (rule: Omission) => omitted === rule;
  const others = peers.filter((peer) => peer !== me);
  const origin = { index: 0, term: 0 };
  let disk = persister.readRaftState() ?? { epoch: 0, choice: -1, base: origin, log: [] };
  let { epoch, choice, base, log } = disk as {
    epoch: number;
    choice: number;
    base: PeerEntry;
    log: readonly PeerEntry[];
  };
  let image: string = persister.readSnapshot();
  let role: 'follower' | 'polling' | 'candidate' | 'leader' = 'follower';
  let [committed, applied, elapsed, timeout, hasLeader] = [base.index, base.index, 0, 0, false];
  let supporters: number[] = [];
  let [next, match] = [peers.map(() => 0), peers.map(() => 0)];
  const pollSupporters = new Set<number>();
  const outbox: (() => void)[] = [];
  let [isWriting, isLogDirty] = [false, false];

  const last = () => log.at(-1) ?? base;
  const at = (index: number) => (index === base.index ? base : log[index - base.index - 1]);
  const send = (to: number, type: string, fields: object) => {
    const message = { type, epoch, ...fields };
    outbox.push(() => host.send(to, message));
  };
  const resetTimer = () => ([elapsed, timeout] = [0, electionTicks * (1 + Math.random())]);

  /** Writes the state, and only then releases messages and committed entries. */
  function flush(): void {
    if (omits('savesAfterResponse')) for (const release of outbox.splice(0)) release();
    if (isWriting) return;
    isWriting = true;
    setTimeout(() => {
      isWriting = false;
      const losesVote = omits(choice === me ? 'forgetsOwnVote' : 'forgetsVote');
      disk = { ...disk, epoch: omits('forgetsTerm') ? 0 : epoch, choice: losesVote ? -1 : choice };
      if (isLogDirty) disk = { ...disk, base, log };
      persister.save(disk, omits('forgetsSnapshot') ? undefined : image);
      isLogDirty = false;
      for (const release of outbox.splice(0)) release();
      if (applied < base.index && !omits('ignoresSnapshotState'))
        host.apply({ index: base.index, snapshot: image });
      for (applied = Math.max(applied, base.index); applied < committed;)
        host.apply(at(++applied)!);
    }, 1);
  }

  function tick(): void {
    if (++elapsed < (role === 'leader' ? heartbeatTicks : timeout)) return;
    if (role === 'candidate' && omits('campaignsOnce')) return;
    resetTimer();
    if (role !== 'leader') {
      [role, hasLeader] = ['polling', false];
      pollSupporters.clear();
      for (const peer of others) send(peer, 'poll', { end: last() });
    } else if (!omits('sendsNoHeartbeats')) others.forEach(replicate);
    flush();
  }

  function isUpToDate({ index, term }: PeerEntry): boolean {
    const own = omits('votesWithoutSnapshot') ? (log.at(-1) ?? origin) : last();
    if (term !== own.term && !omits('comparesLengths')) return term > own.term;
    return index >= own.index || omits('comparesTermsOnly');
  }

  function append(command?: unknown): PeerEntry {
    log = [...log, { index: last().index + 1, term: epoch, command }];
    isLogDirty ||= !omits('leaderForgetsEntries');
    others.filter((peer) => next[peer] === last().index).forEach(replicate);
    flush();
    return last();
  }

  function replicate(peer: number): void {
    if (next[peer]! <= base.index) return send(peer, 'image', { base, image });
    const { index, term } = at(next[peer]! - 1)!;
    const batchSize = Math.max(batchSizeMin, (last().index - index) >> 1);
    const batch = log.slice(index - base.index, index - base.index + batchSize);
    send(peer, 'batch', { after: { index, term }, batch, committed });
  }

  function compact({ index, term }: PeerEntry, data: string, keepsSuffix: boolean): void {
    log = keepsSuffix ? log.filter((entry) => entry.index > index) : [];
    [base, image, isLogDirty] = [{ index, term }, data, true];
  }

  function follow(message: { epoch: number }, from: number): boolean {
    if (message.epoch < epoch && !omits('continuesAfterRejection')) {
      send(from, 'ack', {});
      return false;
    }
    if (omits('resetsVoteInSameTerm')) choice = -1;
    [role, hasLeader] = ['follower', true];
    if (!omits('keepsTimer')) resetTimer();
    return true;
  }

  const handlers: Record<string, (message: any, from: number) => void> = {
    poll({ end }, from) {
      const isLoyal = role === 'leader' || (hasLeader && elapsed < electionTicks);
      send(from, 'opinion', { yes: !isLoyal && isUpToDate(end) });
    },
    opinion({ yes }, from) {
      if (role !== 'polling' || !(yes || omits('countsRefusals'))) return;
      if (2 * (pollSupporters.add(from).size + 1) <= peers.length) return;
      epoch = (omits('campaignsInSameTerm') && epoch) || epoch + 1;
      [role, choice] = ['candidate', omits('recordsNoOwnVote') ? -1 : me];
      if (!omits('keepsOldVotes')) supporters = [];
      resetTimer();
      for (const peer of others) send(peer, 'bid', { end: last() });
    },
    bid(message, from) {
      const isCurrent = message.epoch === epoch || omits('grantsOldRequest');
      const isFree = [-1, from].includes(choice) || omits('votesTwice');
      const yes = isCurrent && isFree && isUpToDate(message.end);
      if (yes) {
        choice = from;
        resetTimer();
      }
      send(from, 'ballot', { yes, epoch: yes ? message.epoch : epoch });
    },
    ballot(message, from) {
      if (role !== 'candidate' || !(message.yes || omits('countsRefusals'))) return;
      if (message.epoch !== epoch && !omits('countsOldVote')) return;
      if (!supporters.includes(from) || omits('countsVoteTwice')) supporters.push(from);
      if (2 * (supporters.length + 1) < peers.length + (omits('electedByHalf') ? 0 : 1)) return;
      role = 'leader';
      next = next.map((old) => (omits('keepsNextIndex') && old) || last().index + 1);
      if (!omits('keepsMatchIndex')) match = peers.map(() => 0);
      append();
    },
    batch(message, from) {
      if (!follow(message, from)) return;
      const { after, batch } = message as { after: PeerEntry; batch: PeerEntry[] };
      if (after.index < base.index) return send(from, 'ack', { stored: base.index });
      const own = at(after.index);
      if (own ? own.term !== after.term && !omits('skipsTermCheck') : !omits('acceptsGap'))
        return send(from, 'ack', { hint: committed + 1 });
      if (omits('alwaysTruncates')) log = log.slice(0, after.index - base.index);
      for (const entry of batch) {
        const old = at(entry.index);
        if (old && omits('appendsDuplicates')) log = [...log, entry];
        if (old && (old.term === entry.term || omits('keepsConflicts'))) continue;
        const rest = omits('keepsEntriesAfterConflict') ? log.slice(entry.index - base.index) : [];
        log = [...log.slice(0, entry.index - base.index - 1), entry, ...rest];
        isLogDirty ||= !omits('forgetsEntries');
      }
      const stored = after.index + batch.length;
      const limit = omits('commitsWholeLog') ? last().index : stored;
      committed = Math.max(committed, Math.min(message.committed, limit));
      send(from, 'ack', { stored });
    },
    image(message, from) {
      if (!follow(message, from)) return;
      const { index, term } = message.base;
      if (index > committed || omits('installsOldSnapshot')) {
        const matches = at(index)?.term === term || omits('keepsWrongSuffix');
        compact(message.base, message.image, matches && !omits('dropsSuffix'));
        [committed, applied] = [index, 0];
      }
      send(from, 'ack', { stored: index });
    },
    ack({ stored, hint, ...message }, from) {
      if (role !== 'leader' || stored > last().index) return;
      if (message.epoch !== epoch && !omits('countsOldAppend')) return;
      const before = next[from]!;
      if (hint < before && !omits('neverRetries')) next[from] = hint;
      if (stored !== undefined) {
        match[from] = omits('matchesCurrentLog') ? last().index : Math.max(match[from]!, stored);
        next[from] = Math.max(before, stored + 1);
      }
      if (next[from] !== before && next[from]! <= last().index) replicate(from);
      const sorted = match.with(me, last().index).sort((x, y) => y - x);
      const index = sorted[(peers.length - (omits('commitsOnHalf') ? 1 : 0)) >> 1]!;
      if (at(index)?.term === epoch || omits('commitsOldTerm'))
        committed = Math.max(committed, index);
    },
  };

  resetTimer();
  setInterval(tick, tickMs);
  return {
    getState: () => ({ term: epoch, isLeader: role === 'leader' }),
    getLog: () => log,
    start: (command) =>
      role === 'leader' ? { ...append(command), isLeader: true } : { isLeader: false },
    snapshot(index, data) {
      if (index > base.index) compact(at(index)!, data, true);
      flush();
    },
    receive(message, from) {
      if (message.epoch > epoch) {
        ({ epoch } = message);
        if (!omits('keepsOldVote')) choice = -1;
        if (!omits('keepsRole')) [role, hasLeader] = ['follower', false];
      }
      handlers[message.type]!(message, from);
      flush();
    },
  };
}
