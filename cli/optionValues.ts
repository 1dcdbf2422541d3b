/** Parsers for option values. Each throws InvalidArgumentError, which becomes a usage error. */

import { InvalidArgumentError } from 'commander';
import { isSupportedEncoding } from '../actors/basics/textEncoding.js';
import {
  type Address,
  addressText,
  parseAddress,
  validateAddress,
} from '../actors/transport/address.js';
import type { ServerId } from '../machines/state/entry.js';
import { workersMax } from '../services/mapReduce/node/nodeWorkerCount.js';
import { parseSize } from '../services/platform/operations/memory/parseSize.js';
import { firstGroup } from '../services/platform/sharding/admin/groupName.js';
import { exploredServersMax } from '../sim/explore/bounds.js';
import type { FaultKind } from '../sim/faults/fault.js';
import { faultRules } from '../sim/faults/faults.js';

/** The most servers that `raftchart start` runs. More would overload one machine. */
export const serversMax = 9;
/** The maximum number of Raft groups per process. It is low because the groups share one thread. */
export const hostedGroupsMax = 8;
/** In a cluster run by `raftchart start`, a server's Raft port is its Redis port plus this. */
export const raftPortOffset = 100;
/**
 * The default port of a server's live view is its Redis port plus this. It follows the Raft ports
 * of all groups, and leaves room for other clusters that begin 10 or 200 ports higher.
 */
export const liveViewPortOffset = 190;

const serverIdPattern = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/u;

/** Splits a list at commas and white space, ignoring empty items. An empty list yields `['']`. */
function listItems(text: string): readonly string[] {
  const items = text.split(/[\s,]+/u).filter((item) => item !== '');
  return items.length > 0 ? items : [''];
}

/** Parses `host:port` to connect to. Without a host, as in `:7001`, it is on this machine. */
export function addressValue(text: string): Address {
  return addressWithDefaultHost(text, '127.0.0.1');
}

/** Parses `host:port` to listen on. Without a host, as in `:7201`, it is on all interfaces. */
export function listenAddressValue(text: string): Address {
  return addressWithDefaultHost(text, '0.0.0.0');
}

function addressWithDefaultHost(text: string, defaultHost: string): Address {
  const [given = '', ...others] = listItems(text);
  if (others.length > 0) throw new InvalidArgumentError('Give one address, as host:port.');
  const item = /^:\d+$/u.test(given) ? `${defaultHost}${given}` : given;
  const problem = validateAddress(item);
  if (problem === undefined) return parseAddress(item)!;
  throw new InvalidArgumentError(`The address "${given}" is invalid: ${problem}.`);
}

export function addressesValue(text: string): readonly Address[] {
  return listItems(text).map(addressValue);
}

/** Parses `s1=host:port,s2=host:port` into addresses by server id. */
export function serversValue(text: string): Readonly<Record<ServerId, string>> {
  const servers = new Map<ServerId, string>();
  for (const part of listItems(text.replaceAll(/\s*=\s*/gu, '='))) {
    const [id = '', address = ''] = part.split(/=(.*)/su);
    if (!part.includes('=')) {
      throw new InvalidArgumentError(`Name each server: s1=${part || '127.0.0.1:7101'}.`);
    }
    serverIdValue(id);
    if (servers.has(id)) throw new InvalidArgumentError(`Server ${id} is named twice.`);
    servers.set(id, addressText(addressValue(address)));
  }
  return Object.fromEntries(servers);
}

/**
 * Validates a server id or cluster name: 1 to 64 characters from `A-Za-z0-9._-`. The first
 * character must be a letter or digit.
 */
export function serverIdValue(text: string): string {
  if (serverIdPattern.test(text)) return text;
  throw new InvalidArgumentError(
    'A name has up to 64 letters, digits and .-_ and begins with a letter or a digit.',
  );
}

/** Validates the name of a cluster or of one of its groups: `main`, `main/2`. */
export function groupValue(text: string): string {
  serverIdValue(firstGroup(text));
  return text;
}

/** Rejects an empty folder path, which would silently mean the current folder. */
export function folderValue(text: string): string {
  if (text.trim() !== '') return text;
  throw new InvalidArgumentError('Name a folder.');
}

/** Returns a parser for the whole numbers from `min` to `max`. */
function integerValue(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^\d{1,16}$/u.test(text) ? Number(text) : Number.NaN;
    if (value >= min && value <= max) return value;
    throw new InvalidArgumentError(`Give a whole number from ${min} to ${max}.`);
  };
}

const unitsMs = { ms: 1, s: 1_000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 } as const;

/** Parses a duration with units, such as `5s`, `1.5h` or `1m30s`, into ms. Otherwise gives NaN. */
function parseDurationMs(text: string): number {
  const part = /(\d{1,9}(?:\.\d{1,6})?) ?(ms|min|[smhd]) ?/gu;
  const lowerCase = text.toLowerCase();
  if (lowerCase === '' || lowerCase.replaceAll(part, '') !== '') return Number.NaN;
  return [...lowerCase.matchAll(part)].reduce(
    (sum, [, count, unit]) => sum + Number(count) * unitsMs[unit as keyof typeof unitsMs],
    0,
  );
}

/** Returns a parser for the durations from `min` to `max` ms. A plain number is in ms. */
function millisecondsValue(min: number, max: number): (text: string) => number {
  return (text) => {
    const ms = /^\d{1,16}$/u.test(text) ? Number(text) : Math.round(parseDurationMs(text));
    if (ms >= min && ms <= max) return ms;
    throw new InvalidArgumentError(
      `Give a duration from ${min} to ${max} ms, as a whole number of ms or with a unit: 5s.`,
    );
  };
}

/** Returns a parser for positive durations. Its result and a plain number are in `unit`. */
export function durationValue(unit: keyof typeof unitsMs): (text: string) => number {
  return (text) => {
    const isPlain = /^\d{1,9}(\.\d{1,6})?$/u.test(text);
    const amount = isPlain ? Number(text) : parseDurationMs(text) / unitsMs[unit];
    if (amount > 0) return amount;
    throw new InvalidArgumentError('Give a number above 0, or a duration such as 5s.');
  };
}

/** Parses the base port of `raftchart start`. All ports derived from it must stay below 65,536. */
export const basePortValue = integerValue(1, 65_535 - raftPortOffset - serversMax + 1);
export const portValue = integerValue(1, 65_535);
export const serverCountValue = integerValue(1, serversMax);
export const groupCountValue = integerValue(1, hostedGroupsMax);
export const exploredServersValue = integerValue(1, exploredServersMax);
export const drainMsValue = millisecondsValue(0, 600_000);
export const electionTimeoutMsValue = millisecondsValue(40, 60_000);
export const timeoutMsValue = millisecondsValue(1, 999_999_999);
export const workersValue = integerValue(1, workersMax);
export const countValue = integerValue(1, 999_999_999);
export const indexValue = integerValue(1, Number.MAX_SAFE_INTEGER);
/** The lower bound is the floor, as a test checks. A level above the own one holds nothing back. */
export const holdLevelValue = integerValue(9, 999);
export const nonNegativeValue = integerValue(0, 999_999_999);

/** The number of possible seeds. A seed has at most nine digits. */
const seedCount = 1_000_000_000;

export const seedValue = integerValue(0, seedCount - 1);

/** Derives a default seed from the clock. The result is always valid for `--seed`. */
export function seedFromClock(nowMs = Date.now()): number {
  return nowMs % seedCount;
}

/** Parses a memory size: `100mb`, `1.5gb`, `2Gi`, or plain bytes. */
export function memorySizeValue(text: string): number {
  const bytes = parseSize(text);
  if (Number.isSafeInteger(bytes)) return bytes;
  throw new InvalidArgumentError('Write a size as 100mb, 1.5gb or 2Gi; 0 is no limit.');
}

/** Parses the size of a buffer or of a part of a file. */
export function bufferSizeValue(text: string): number {
  const bytes = parseSize(text);
  if (Number.isInteger(bytes) && bytes >= 1 && bytes <= 999_999_999) return bytes;
  throw new InvalidArgumentError('Give a size from 1 to 999999999 bytes, such as 16mb.');
}

/** Parses the sizes of simulated clusters: `3` or `1..7`. */
export function clusterSizesValue(text: string): readonly number[] {
  const [, from = '', to = from] = /^([1-7])(?:\.\.([1-7]))?$/u.exec(text) ?? [];
  const sizes = Array.from({ length: 7 }, (_, i) => i + 1);
  const chosenSizes = sizes.filter((size) => size >= Number(from) && size <= Number(to));
  if (from !== '' && chosenSizes.length > 0) return chosenSizes;
  throw new InvalidArgumentError('Give a size from 1 to 7, or a range such as 3..5.');
}

/** Parses a comma-separated list of fault kinds, or of catalogue ids such as N1. */
export function faultKindsValue(text: string): readonly FaultKind[] {
  return [...new Set(text.split(',').flatMap(faultKindsNamed))];
}

function faultKindsNamed(name: string): readonly FaultKind[] {
  if (Object.hasOwn(faultRules, name)) return [name as FaultKind];
  const matches = Object.entries(faultRules).filter(([, { ids }]) => ids.includes(name));
  if (matches.length > 0) return matches.map(([kind]) => kind as FaultKind);
  const validKinds = Object.keys(faultRules).join(', ');
  throw new InvalidArgumentError(`"${name}" is not a kind of fault. The kinds are ${validKinds}.`);
}

/** Parses `i/n`, which selects part i (counted from 0) of a batch that is split into n parts. */
export function shardValue(text: string): { readonly index: number; readonly of: number } {
  const [, index = '', of = ''] = /^(\d{1,6})\/(\d{1,6})$/u.exec(text) ?? [];
  if (of !== '' && Number(index) < Number(of)) return { index: Number(index), of: Number(of) };
  throw new InvalidArgumentError('Give the number of a part, from 0, and the total, such as 0/4.');
}

/** Parses a field separator. The two characters `\t` stand for a tab. */
export function separatorValue(text: string): string {
  const separator = text.replaceAll(String.raw`\t`, '\t');
  if (separator !== '' && !/[\r\n]/u.test(separator)) return separator;
  throw new InvalidArgumentError(String.raw`Give at least one character, and no line end: '\t'.`);
}

export function encodingValue(text: string): string {
  if (isSupportedEncoding(text)) return text;
  throw new InvalidArgumentError('Give an encoding such as latin1, windows-1252 or shift_jis.');
}

export type AnnouncedAddress = Pick<Address, 'host'> & Partial<Address>;

/** Parses `host` or `host:port`, for an address that clients must be able to connect to. */
export function announcedAddressValue(text: string): AnnouncedAddress {
  const hasPort = text === '' || /^(?:\[.*\]|[^:[]*):/su.test(text);
  const { host, port } = addressValue(hasPort ? text : `${text}:1`);
  if (/^[0:.]+$/u.test(host))
    throw new InvalidArgumentError('Give an address that clients can connect to, not a wildcard.');
  return hasPort ? { host, port } : { host };
}
