/** The types of `properties/evidence/spec/raft.qnt`, and their translation to a protocol trace. */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import type {
  TracedConfiguration,
  TracedEntry,
  TracedMessage,
  TracedState,
} from '../../actors/serverParts/protocolTrace.js';
import type { ServerId } from '../../machines/state/entry.js';

export type Config = Readonly<Record<keyof TracedConfiguration, ReadonlySet<ServerId>>>;

export interface Variant {
  readonly tag: string;
  readonly value?: unknown;
}

export interface SpecEntry {
  readonly term: number;
  readonly content: Variant;
}

export interface Prefix {
  readonly index: number;
  readonly term: number;
  readonly config: Config;
}

export interface Durable {
  readonly currentTerm: number;
  readonly votedFor: ServerId;
  readonly log: { readonly base: Prefix; readonly entries: SpecEntry[]; readonly last: Prefix };
  readonly snapshot: Prefix;
}

export interface SpecServer extends Durable {
  readonly id: ServerId;
  readonly writes: readonly Durable[];
  readonly role: TracedState['role'];
  readonly commitIndex: number;
  readonly lastApplied: number;
  readonly votes: ReadonlySet<ServerId>;
  readonly matchIndex: ReadonlyMap<ServerId, number>;
  readonly transferee: ServerId;
  readonly round: number;
  readonly pendingReads: readonly { readonly id: number; readonly index: number }[];
  readonly confirmedReads: SpecServer['pendingReads'];
}

export interface SpecMessage {
  readonly kind: string;
  readonly src: ServerId;
  readonly dest: ServerId;
  readonly term: number;
  readonly index: number;
  readonly logTerm: number;
  readonly success: boolean;
  readonly entries: readonly SpecEntry[];
  readonly leaderCommit: number;
  readonly snapshot: Prefix;
  readonly done: boolean;
  readonly transfer: boolean;
  readonly round: number;
}

export interface Outcome {
  readonly allowed: boolean;
  readonly rule: string;
  readonly state: SpecServer;
  readonly messages: readonly SpecMessage[];
}

/** A loaded Quint module. Each method throws a RangeError if the evaluation fails. */
export interface Specification {
  /** Returns the value of a constant or a variable. */
  read(name: string): unknown;
  call(name: string, ...args: unknown[]): unknown;
  /** Performs an action, and returns whether it was enabled. */
  perform(action: string): boolean;
  seed(seed: number): void;
}

/** This module runs from `.build/tools/conform`. */
const pathOf = (file: string): string =>
  fileURLToPath(new URL(`../../../properties/evidence/spec/${file}`, import.meta.url));

/** Loads a file of `properties/evidence/spec`. Throws if Quint is not installed there. */
export function loadSpecification(file: string): Specification {
  if (!existsSync(pathOf('node_modules')))
    throw new Error('Quint is not installed: run "npm ci --prefix properties/evidence/spec"');
  const quint = createRequire(import.meta.url)(pathOf('quint.cjs')) as {
    load(path: string): Specification;
  };
  return quint.load(pathOf(file));
}

/** Returns the names of the rules that a file of `properties/evidence/spec` defines. */
export function ruleNamesIn(file: string): string[] {
  const matches = readFileSync(pathOf(file), 'utf8').matchAll(/(?:outcome\(|rule: )"(\w+)"/gu);
  return [...matches].map(([, name]) => name!);
}

export function toConfig({ voters, oldVoters, nonVoters }: TracedConfiguration): Config {
  return { voters: new Set(voters), oldVoters: new Set(oldVoters), nonVoters: new Set(nonVoters) };
}

function fromConfig({ voters, oldVoters, nonVoters }: Config): TracedConfiguration {
  const sorted = (ids: ReadonlySet<ServerId>) => [...ids].sort();
  return { voters: sorted(voters), oldVoters: sorted(oldVoters), nonVoters: sorted(nonVoters) };
}

export function toSpecEntry({ term, content }: TracedEntry): SpecEntry {
  if (content === 'noOp') return { term, content: { tag: 'NoOp' } };
  if (typeof content === 'string') return { term, content: { tag: 'Command', value: content } };
  return { term, content: { tag: 'Configuration', value: toConfig(content) } };
}

export function fromSpecEntry({ term, content: { tag, value } }: SpecEntry): TracedEntry {
  if (tag === 'NoOp') return { term, content: 'noOp' };
  return { term, content: tag === 'Command' ? (value as string) : fromConfig(value as Config) };
}

/** Returns the state that a trace must show for a server of the specification. */
export function fromSpecServer(server: SpecServer): TracedState {
  const { id, role, log } = server;
  const configuration = fromConfig(log.last.config);
  const { voters, oldVoters, nonVoters } = configuration;
  const peers = [...voters, ...oldVoters, ...nonVoters].filter((peer) => peer !== id);
  const isCampaigning = role === 'preCandidate' || role === 'candidate';
  return {
    role,
    term: server.currentTerm,
    votedFor: server.votedFor || null,
    baseIndex: log.base.index,
    lastIndex: log.last.index,
    lastTerm: log.last.term,
    commitIndex: server.commitIndex,
    snapshotIndex: server.snapshot.index,
    configuration,
    ...(isCampaigning && { votes: [...server.votes].filter((voter) => voter !== id).sort() }),
    ...(role === 'leader' && {
      round: server.round,
      transferee: server.transferee || null,
      matchIndex: Object.fromEntries(peers.map((peer) => [peer, server.matchIndex.get(peer) ?? 0])),
    }),
  };
}

/** Returns the fields that a trace must show for a message of the specification. */
export function fromSpecMessage(message: SpecMessage): TracedMessage {
  const { kind, src: from, dest: to, term, index, logTerm, success, round, snapshot } = message;
  const type = (kind.endsWith('Response') ? kind : `${kind}Request`) as TracedMessage['type'];
  const head = { type, from, to, term };
  switch (type) {
    case 'PreVoteRequest':
      return { ...head, index, logTerm };
    case 'RequestVoteRequest':
      return { ...head, index, logTerm, isTransfer: message.transfer };
    case 'PreVoteResponse':
    case 'RequestVoteResponse':
      return { ...head, success };
    case 'AppendEntriesRequest': {
      const entries = message.entries.map(fromSpecEntry);
      return { ...head, index, logTerm, entries, leaderCommit: message.leaderCommit, round };
    }
    case 'AppendEntriesResponse':
      return { ...head, success, ...(success && { index, round }) };
    case 'InstallSnapshotRequest':
      return { ...head, index: snapshot.index, logTerm: snapshot.term, isLast: message.done };
    case 'InstallSnapshotResponse':
      return { ...head, success, ...(success && { index }) };
    default:
      return head;
  }
}

/** Whether two messages are the same. A granted pre-vote has the proposed term in `forTerm`. */
export function isSameMessage({ forTerm, ...traced }: TracedMessage, spec: SpecMessage): boolean {
  const term = traced.type === 'PreVoteResponse' && traced.success ? forTerm : traced.term;
  return isDeepStrictEqual({ ...traced, term }, fromSpecMessage(spec));
}

/** Returns `name is ..., not ...` for each field in which `actual` differs from `expected`. */
export function differences(actual: object, expected: object): string[] {
  const [left, right] = [actual, expected] as Record<string, unknown>[];
  return Object.keys({ ...left, ...right }).flatMap((name) =>
    isDeepStrictEqual(left![name], right![name])
      ? []
      : `${name} is ${JSON.stringify(left![name])}, not ${JSON.stringify(right![name])}`,
  );
}
