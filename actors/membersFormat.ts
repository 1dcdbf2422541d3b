/** Encodes membership requests and reports. They are rare and small, so they use readable JSON. */

import { isRecord } from '../machines/basics/arrays.js';
import type { ServerId } from '../machines/state/entry.js';
import type { MemberStatus, Status } from './observing/status.js';
import type { VersionStatus } from './versionStatus.js';
import { decoder, encoder } from './wire/utf8.js';

/** Additions, removals and address changes that are applied together to the current members. */
export interface MembersChange {
  /** Servers to add, with the addresses that their peers connect to. */
  readonly add?: Readonly<Record<ServerId, string>> | undefined;
  /** Servers to remove permanently. Their ids cannot be reused. */
  readonly remove?: readonly ServerId[] | undefined;
  /** New addresses for existing members. */
  readonly move?: Readonly<Record<ServerId, string>> | undefined;
  /** If set, the change is rejected unless the latest configuration has this log index. */
  readonly ifIndex?: number | undefined;
}

/** The cluster's membership according to one server's log, which may be stale. */
export interface MembersReport {
  readonly cluster: string;
  /** The cluster's fingerprint: its initial members. Empty until a joining server learns it. */
  readonly founding: string;
  /** The leader, if the server knows it. */
  readonly leaderId?: ServerId | undefined;
  /** Log index of the reported configuration; 0 if the server has none yet. */
  readonly index: number;
  /** Whether the reported configuration is committed. */
  readonly isCommitted: boolean;
  readonly members: readonly MemberStatus[];
  /** The servers that will be voters after the change in progress; empty if there is no change. */
  readonly wanted: readonly ServerId[];
  /** Every id that was ever removed. These ids cannot be reused. */
  readonly retired: readonly ServerId[];
  /** The reporting server's Redis address, if any, keyed by its id. Older servers omit it. */
  readonly fronts?: Readonly<Record<ServerId, string>>;
  /**
   * The replication status of each follower. Only a leader reports it, and only if the request
   * carries {@link withFollowersPayload}. Older servers omit it.
   */
  readonly followers?: Status['followers'] | undefined;
  /** The URL of the process's live view, in response to a {@link ViewUrl}, if it has one. */
  readonly viewUrl?: string | undefined;
  /** The server's versions of replicated machines. */
  readonly versions?: VersionStatus | undefined;
}

/** A `members` request with this payload asks the leader to include its followers' status. */
export const withFollowersPayload: Uint8Array = Uint8Array.of(1);

/** What a server knows about its leader, besides the id. */
export interface Leadership {
  readonly term: number;
  /** The followers that have stopped responding. Only the leader itself lists any. */
  readonly silent: readonly ServerId[];
}

/** The response to a leadership poll. Releases before 0.8.0 omit the further fields. */
export interface PolledReport extends MembersReport {
  /** The reporting server. */
  readonly serverId?: ServerId;
  /** Undefined while the server knows no leader. */
  readonly leadership?: Leadership | undefined;
}

/** The first byte of a leadership poll at a client's own server, and of one at its witness. */
const [ownPollMark, witnessPollMark] = [2, 3];

export function leadershipTag({ term, silent }: Leadership): string {
  return JSON.stringify([term, ...silent]);
}

/** Returns the payload of a `members` request that also ends when the leadership changes. */
export function encodeLeadershipPoll(
  known: Leadership | undefined,
  isWitness: boolean,
): Uint8Array {
  const mark = String.fromCodePoint(isWitness ? witnessPollMark : ownPollMark);
  return encoder.encode(mark + (known === undefined ? '' : leadershipTag(known)));
}

/** Returns the tag of the leadership that a poll knows, or undefined for any other payload. */
export function decodeLeadershipPoll(bytes: Uint8Array): string | undefined {
  const isPoll = bytes[0] === ownPollMark || isWitnessPoll(bytes);
  return isPoll ? decoder.decode(bytes.subarray(1)) : undefined;
}

export function isWitnessPoll(bytes: Uint8Array): boolean {
  return bytes[0] === witnessPollMark;
}

/** The payload of a `members` request that exchanges the URLs of two servers' live views. */
export interface ViewUrl {
  /** The sender, and the URL of its live view. */
  readonly id: ServerId;
  readonly url: string;
}

const viewUrlBytesMax = 1_024;

export function encodeViewUrl(sender: ViewUrl): Uint8Array {
  return encoder.encode(JSON.stringify(sender));
}

/** Decodes the untrusted payload of a `members` request. Returns undefined for any other one. */
export function decodeViewUrl(bytes: Uint8Array): ViewUrl | undefined {
  if (bytes.length < 2 || bytes.length > viewUrlBytesMax) return undefined;
  const { id, url } = (parseJson(bytes) ?? {}) as Partial<Record<keyof ViewUrl, unknown>>;
  return typeof id === 'string' && typeof url === 'string' ? { id, url } : undefined;
}

export function encodeReport(report: MembersReport): Uint8Array {
  return encoder.encode(JSON.stringify(report));
}

/** The inverse of {@link encodeReport}. Throws a RangeError for invalid input. */
export function decodeReport(bytes: Uint8Array): MembersReport {
  const report = parseJson(bytes) as MembersReport | undefined;
  const isReport = isRecord(report) && Array.isArray(report.members);
  if (isReport && report.members.every(isRecord)) return report;
  throw new RangeError('the response is not a membership report');
}

export function encodeChange(change: MembersChange): Uint8Array {
  return encoder.encode(JSON.stringify(change));
}

/** Decodes an untrusted membership change. Returns a one-line error message if it is invalid. */
export function decodeChange(bytes: Uint8Array): MembersChange | string {
  const change = parseJson(bytes);
  if (change === undefined) return `a change of members is JSON, such as ${exampleChange}`;
  return validateShape(change) ?? (change as MembersChange);
}

function parseJson(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(decoder.decode(bytes));
  } catch {
    return undefined;
  }
}

const exampleChange = '{"add":{"s4":"10.0.0.4:7101"},"remove":["s1"]}';

/** The validator of each field, and a description of the expected value. */
const fieldRules: Readonly<
  Record<string, readonly [isOne: (value: unknown) => boolean, what: string]>
> = {
  add: [isAddressMap, 'an object of addresses by id'],
  remove: [isIdList, 'a list of ids'],
  move: [isAddressMap, 'an object of addresses by id'],
  ifIndex: [
    (value) => Number.isSafeInteger(value) && (value as number) >= 0,
    'an index of the log',
  ],
};

function validateShape(change: unknown): string | undefined {
  if (!isRecord(change)) return `a change of members is an object, such as ${exampleChange}`;
  for (const [name, value] of Object.entries(change)) {
    if (!Object.hasOwn(fieldRules, name)) {
      const fieldNames = Object.keys(fieldRules).join(', ');
      return `a change of members has no ${JSON.stringify(name)}, but ${fieldNames}`;
    }
    const [isValid, expected] = fieldRules[name]!;
    if (!isValid(value))
      return `"${name}" of a change of members is ${expected}, as in ${exampleChange}`;
  }
  return undefined;
}

function isNonEmptyString(value: unknown): boolean {
  return typeof value === 'string' && value !== '';
}

function isIdList(value: unknown): boolean {
  return Array.isArray(value) && value.every(isNonEmptyString);
}

function isAddressMap(value: unknown): boolean {
  return isRecord(value) && Object.entries(value).flat().every(isNonEmptyString);
}
