/** Describes a server's steps, messages and effects in the words of the Raft paper. */
import { jsonCodec } from '../../actors/applying/stateMachine.js';
import type { ServerStep } from '../../actors/serverActor.js';
import { roleOf } from '../../machines/server.js';
import type { ServerEvent } from '../../machines/state/context.js';
import type { Effect } from '../../machines/state/effects.js';
import type { Entry } from '../../machines/state/entry.js';
import type { Message } from '../../machines/state/messages.js';
import type { StateChange } from '../../sim/analysis/stateChanges.js';

/** Turns the ids in a text into the names that the page shows: `s1` becomes `S1`. */
export function withServerNames(text: string): string {
  return text.replaceAll(/\bs(\d)\b/gu, 'S$1');
}

export function entryLabel({ kind, bytes }: Entry): string {
  if (kind === 'noOp') return 'no-op';
  if (kind === 'configuration') return 'config';
  if (kind === 'openSession' || kind === 'closeSession') return 'session';
  if (kind !== 'command') return kind;
  const amount = jsonCodec.decode(bytes) as number;
  return amount < 0 ? String(amount) : `+${amount}`;
}

function rangeText(first: number, last: number): string {
  return first === last ? String(first) : `${first}–${last}`;
}

function indexesOf(entries: readonly Entry[]): string {
  return rangeText(entries[0]!.index, entries.at(-1)!.index);
}

/** Returns the short label of a message in flight, such as `append 3`. */
export function messageLabel(message: Message): string {
  switch (message.type) {
    case 'PreVoteRequest':
      return 'pre-vote?';
    case 'RequestVoteRequest':
      return 'vote?';
    case 'PreVoteResponse':
    case 'RequestVoteResponse':
      return message.voteGranted ? 'yes' : 'no';
    case 'AppendEntriesRequest':
      return message.entries.length === 0 ? 'heartbeat' : `append ${indexesOf(message.entries)}`;
    case 'AppendEntriesResponse':
      return message.success ? `stored ${message.matchIndex}` : 'rejected';
    case 'InstallSnapshotRequest':
      return 'snapshot';
    case 'InstallSnapshotResponse':
      return message.isInstalled ? 'installed' : 'next chunk';
    default:
      return 'campaign now';
  }
}

/** The fields that are not shown: timestamps, and fields that exist only for optimizations. */
const hiddenFields = new Set(['type', 'atMs', 'sentMs', 'wallMs', 'round', 'configurationIndex']);

/** Lists the fields of an event, such as `from S3, term 4, success true`. */
export function eventFields(event: ServerEvent): string {
  const fields = Object.entries(event).flatMap(([name, value]: [string, unknown]) => {
    if (hiddenFields.has(name) || (name.startsWith('conflict') && value === 0)) return [];
    if (Array.isArray(value)) return `${name} ${value.length}`;
    return typeof value === 'object' || value === undefined ? [] : `${name} ${value as string}`;
  });
  return withServerNames(fields.join(', '));
}

/** Shortens each change to the part that differs, and merges identical changes across followers. */
export function shortChanges(changes: readonly StateChange[]): StateChange[] {
  const merged = new Map<string, StateChange>();
  for (const [name, before, after] of changes) {
    const isFollower = name.startsWith('follower ');
    const [oldParts, newParts] = [before.split(', '), after.split(', ')];
    const differingParts = (parts: string[], others: string[]) =>
      parts.filter((part) => !(isFollower || name === 'log') || !others.includes(part)).join(', ');
    const [from, to] = [differingParts(oldParts, newParts), differingParts(newParts, oldParts)];
    const key = isFollower ? `${from}>${to}` : name;
    const mergedNames = merged.get(key)?.[0];
    const names =
      mergedNames === undefined ? name : `${mergedNames}, ${name.slice('follower '.length)}`;
    merged.set(key, [withServerNames(names), withServerNames(from), withServerNames(to)]);
  }
  return [...merged.values()];
}

/** Describes a step's effects. Identical messages to several servers are merged into one line. */
export function effectTexts(effects: readonly Effect[]): string[] {
  const write = effects.findLast((effect) => effect.type === 'persist');
  const receivers = new Map<string, string[]>();
  for (const effect of effects) {
    const text = effectText(effect, write?.number);
    receivers.set(text, [...(receivers.get(text) ?? []), ...('to' in effect ? [effect.to] : [])]);
  }
  return [...receivers].map(([text, ids]) => withServerNames(text.replace('@', ids.join(', '))));
}

/** Describes an effect, with `@` in place of the receivers. `write` is the step's disk write. */
function effectText(effect: Effect, write: number | undefined): string {
  switch (effect.type) {
    case 'send': {
      const { message, awaits } = effect;
      const condition = awaits === write ? ' once durable' : '';
      return `send ${message.type} to @ [${messageLabel(message)}]${condition}`;
    }
    case 'persist': {
      const vote = effect.isVote ? ['term and vote'] : [];
      const entries = effect.entries.length > 0 ? [`entries ${indexesOf(effect.entries)}`] : [];
      return `persist ${[...vote, ...entries].join(', ')}`;
    }
    case 'setTimer':
      return `set ${effect.timer} timer, ${rangeText(effect.minMs, effect.maxMs)} ms`;
    case 'clearTimer':
      return `clear ${effect.timer} timer`;
    case 'apply':
      return `apply up to ${effect.commitIndex}`;
    case 'confirmReads':
      return `serve reads at index ${effect.readIndex}`;
    default:
      return effect.type;
  }
}

/** A description of each rule whose effect is not visible in the role, log or commit index. */
const ruleTexts: Readonly<Record<string, string>> = {
  grantVote: 'grants its vote',
  refuseVote: 'denies its vote',
  grantPreVote: 'says that it would vote yes',
  refusePreVote: 'says that it would vote no',
  countVote: 'counts the vote',
  countRefusal: 'counts the denial',
  countOwnVote: 'counts its own vote',
  retrySoon: 'cannot win this election',
  startPreVote: 'asks whether it could win an election',
  rejectAppend: 'rejects it as outdated',
  askForEarlierEntries: 'asks for earlier entries, because the logs differ',
  backTrack: 'tries earlier entries',
  sendHeartbeats: 'sends heartbeats',
  startReadRound: 'asks a majority whether it still leads',
  stepDown: 'has lost contact with a majority',
};

function causeText(event: ServerEvent): string {
  switch (event.type) {
    case 'timer.election':
      return 'times out';
    case 'timer.heartbeat':
      return 'is due to contact its followers';
    case 'persisted':
      return 'has synced its disk';
    case 'ClientRequest':
      return 'receives a write';
    case 'ReadRequest':
      return 'receives a read';
    default:
      if (!('term' in event)) return `handles ${event.type}`;
      return `receives “${messageLabel(event)}” from ${event.from}`;
  }
}

function resultTexts({ before, after, effects }: ServerStep, rules: readonly string[]): string[] {
  const [{ log, commitIndex, currentTerm }, oldContext] = [after.context, before!.context];
  const results = rules.flatMap((rule) => ruleTexts[rule] ?? []);
  if (rules.includes('startElection')) results.push(`starts an election in term ${currentTerm}`);
  else if (rules.includes('becomeLeader')) results.push(`becomes leader of term ${currentTerm}`);
  else if (roleOf(after) === 'follower' && roleOf(before!) !== 'follower') {
    results.push('becomes a follower');
  } else if (currentTerm !== oldContext.currentTerm)
    results.unshift(`moves to term ${currentTerm}`);
  for (const effect of effects) {
    if (effect.type === 'confirmReads') results.push('serves the read');
    if (effect.type !== 'persist' || effect.entries.length === 0) continue;
    const verb = effect.entries[0]!.index <= oldContext.log.lastIndex ? 'overwrites' : 'appends';
    results.push(`${verb} ${effect.entries.length > 1 ? 'entries' : 'entry'}`);
    results[results.length - 1] += ` ${rangeText(effect.entries[0]!.index, log.lastIndex)}`;
  }
  if (commitIndex !== oldContext.commitIndex) results.push(`commits up to ${commitIndex}`);
  return results;
}

/** Describes a step in one sentence, such as `S1 receives “stored 3” from S2 and commits…`. */
export function stepSentence(step: ServerStep, rules: readonly string[]): string {
  const { id, currentTerm } = step.after.context;
  if (step.event === undefined) return withServerNames(`${id} starts in term ${currentTerm}.`);
  const parts = [causeText(step.event), ...resultTexts(step, rules)];
  const last = parts.length > 1 ? ` and ${parts.pop()}` : '';
  return withServerNames(`${id} ${parts.join(', ')}${last}.`);
}
