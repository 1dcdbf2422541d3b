/** Finds leaders that lost their office without a cause. */
import { minOf } from '../../../../machines/basics/arrays.js';
import type { Incident } from '../../../../sim/timeline.js';
import { type Causes, hasQuorum } from './causes.js';
import { coveredMs, prolonged, within } from './periods.js';

type Leadership = Incident<'leadership'>;

export function* unexplainedElections(causes: Causes): Iterable<string> {
  if (causes.setup.abstractLog === true) return;
  for (const group of causes.groups) {
    const leaderships = causes.all('leadership', group);
    for (const term of new Set(leaderships.map((leadership) => leadership.term))) {
      const parts = leaderships.filter((leadership) => leadership.term === term);
      const { server, untilMs } = parts.at(-1)!;
      // Further candidates may follow from a split vote, so only the first needs a cause.
      const rival = causes
        .all('candidacy', group)
        .find((candidacy) => candidacy.term > term && candidacy.untilMs <= untilMs);
      const atMs = rival?.untilMs ?? untilMs;
      const name = `s${server + 1}, the leader of ${group || 'the cluster'} in term ${term},`;
      const ending = rival ? `was challenged by s${rival.server + 1}` : 'stepped down';
      if (Number.isFinite(atMs) && !isEndExplained(causes, parts, rival))
        yield `${name} ${ending} at ${atMs} ms`;
      for (const transfer of causes.all('transfer', group))
        if (transfer.term === term && !isTransferExplained(causes, transfer, parts.at(-1)!))
          yield `${name} began to hand over at ${transfer.fromMs} ms`;
    }
  }
}

function isRemoved({ server, voters }: Leadership): boolean {
  return !voters.flat().includes(`s${server + 1}`);
}

function isTransferExplained(
  causes: Causes,
  transfer: Incident<'transfer'>,
  leader: Leadership,
): boolean {
  const { group, server, isRequested } = transfer;
  if (isRequested || isRemoved(leader)) return true;
  // A paused process can mistake its pause for a stalled disk.
  const recent = prolonged(causes.impairments(group), causes.settings.electionTimeoutMaxMs);
  return within(transfer, recent).some(
    (other) => ['disk', 'pause'].includes(other.effect) && other.affects(server, server),
  );
}

/** `parts` are the leaderships of one term, which differ in their voters. */
function isEndExplained(
  causes: Causes,
  parts: readonly Leadership[],
  rival: Incident<'candidacy'> | undefined,
): boolean {
  const leader = parts.at(-1)!;
  const { group, server, term, untilMs } = leader;
  if (rival?.isTransfer) return causes.all('transfer', group).some((other) => other.term === term);
  const hasDied = causes
    .all('down', group)
    .some((down) => down.server === server && down.fromMs === untilMs);
  if (rival === undefined && (hasDied || isRemoved(leader))) return true;

  const { silenceMs, heartbeatMs, memoryMs, roundTripMs } = timingOf(causes, group, untilMs);
  const end = rival ?? { fromMs: untilMs, untilMs };
  // The rival may have collected its pre-votes before the voters had heard of the leader.
  if (rival !== undefined && rival.fromMs <= parts[0]!.fromMs + roundTripMs) return true;
  const period = { fromMs: end.fromMs - memoryMs, untilMs: end.untilMs };
  const impairments = within(period, causes.impairments(group));
  const isSilent = (follower: number): boolean => {
    // Even the shortest fault can cost a whole heartbeat.
    const own = prolonged(
      impairments.filter((other) => other.affects(server, follower)),
      heartbeatMs,
    );
    // A server that has just started, or has missed the election, knows no leader to wait for.
    const knowsNoLeader = own.some(
      ({ effect, fromMs }) => effect === 'down' || fromMs <= parts[0]!.fromMs + roundTripMs,
    );
    return knowsNoLeader || coveredMs(period, own) + heartbeatMs + roundTripMs >= silenceMs;
  };
  return within(period, parts).some((part) => !hasQuorum(part, isSilent));
}

/** `silenceMs` is the shortest election timeout. No fault acts later than after `memoryMs`. */
function timingOf(causes: Causes, group: string, atMs: number) {
  const { settings, setup } = causes;
  const faults = causes
    .faults(group, ['reconfigure'])
    .filter(({ fromMs }) => fromMs <= atMs)
    .map(({ fault }) => fault);
  const timeoutsMs = faults.flatMap((fault) =>
    fault.kind === 'reconfigure' ? fault.electionTimeoutMs : [],
  );
  const heartbeatMs = Math.max(
    settings.heartbeatMs,
    ...timeoutsMs.map((ms) => Math.min(50, ms / 4)),
  );
  return {
    silenceMs: minOf([settings.electionTimeoutMinMs, ...timeoutsMs]) / causes.drift(group),
    heartbeatMs: heartbeatMs * (settings.slowIdleHeartbeats === true ? 2 : 1),
    memoryMs: 2 * Math.max(settings.electionTimeoutMaxMs, ...timeoutsMs.map((ms) => 1.5 * ms)),
    roundTripMs: 2 * ((setup.latencyMs ?? 1) + 2),
  };
}
