/**
 * Trace validation: checks that the lines of a protocol trace are steps of the specification.
 *
 * The lines of each server are in order, but the files of several processes share no clock. The
 * servers therefore advance in any order in which no message arrives before it was sent. A message
 * that never becomes deliverable was sent by no server.
 */
import type { TraceLine } from '../../actors/serverParts/protocolTrace.js';
import { type ClusterState, Forbidden, ServerCheck } from './serverCheck.js';
import type { Prefix, Specification } from './specification.js';
import { findStaleRead } from './staleReads.js';

export interface Rejection {
  readonly line: TraceLine;
  readonly problem: string;
  readonly allowed: string;
}

export interface Validation {
  /** The first line that the specification forbids, if any. */
  readonly rejection: Rejection | undefined;
  readonly ruleCounts: Map<string, number>;
  /** The reads under a lease that may be stale, because the lines have no common order. */
  readonly uncheckedReadCount?: number;
}

interface Cursor {
  readonly cluster: ClusterState;
  readonly check: ServerCheck;
  /** The lines that wait for a message, oldest first, from `position` on. */
  readonly lines: TraceLine[];
  position: number;
}

/** Validates the lines of any servers and clusters. `specification` has the departures. */
export function validate(specification: Specification, lines: readonly TraceLine[]): Validation {
  const ruleCounts = new Map<string, number>();
  const clusters = new Map<string, ClusterState>();
  const cursors = new Map<string, Cursor>();
  const cursorOf = ({ cluster: name, server }: TraceLine): Cursor => {
    const prefixes = [specification.read('NO_SNAPSHOT') as Prefix];
    const cluster = getOrAdd(clusters, name, () => ({
      specification,
      ruleCounts,
      network: new Map(),
      committed: [],
      prefixes,
    }));
    return getOrAdd(cursors, `${name} ${server}`, () => ({
      cluster,
      check: new ServerCheck(server, cluster),
      lines: [],
      position: 0,
    }));
  };
  let isInOrder = true;
  for (const line of lines) {
    cursorOf(line).lines.push(line);
    const rejection = advanceAll([...cursors.values()]);
    if (rejection !== undefined) return { rejection, ruleCounts };
    isInOrder &&= cursorOf(line).position === cursorOf(line).lines.length;
  }
  if (isInOrder) return { rejection: findStaleRead(lines), ruleCounts };
  const waiting = new Set([...cursors.values()].map((cursor) => cursor.lines[cursor.position]));
  const line = lines.find((candidate) => waiting.has(candidate));
  const problem = 'no server has sent this message';
  const rejection = line && { line, problem, allowed: 'a message that was sent' };
  return { rejection, ruleCounts, uncheckedReadCount: ruleCounts.get('readByLease') ?? 0 };
}

/** Checks lines until every server has none left, or waits for a message. */
function advanceAll(cursors: readonly Cursor[]): Rejection | undefined {
  for (let cursor = cursors.find(isReady); cursor !== undefined; cursor = cursors.find(isReady)) {
    const previous = cursor.lines[cursor.position - 1];
    const line = cursor.lines[cursor.position++]!;
    const number = line.type === 'start' ? 1 : (previous?.number ?? 0) + 1;
    if (previous === undefined && line.type !== 'start')
      return { line, problem: "the server's first line is missing", allowed: 'a start' };
    if (line.number !== number)
      return { line, problem: 'a line is missing or repeated', allowed: `line ${number}` };
    try {
      cursor.check.check(line);
    } catch (error) {
      // A malformed line makes the evaluation itself fail.
      const allowed = error instanceof Forbidden ? error.allowed : 'a well-formed line';
      return { line, problem: (error as Error).message, allowed };
    }
  }
  return undefined;
}

function isReady({ cluster, lines, position }: Cursor): boolean {
  const line = lines[position];
  if (line?.type !== 'step' || line.received === undefined) return line !== undefined;
  return cluster.network.has(JSON.stringify(line.received));
}

function getOrAdd<V>(map: Map<string, V>, key: string, create: () => V): V {
  if (!map.has(key)) map.set(key, create());
  return map.get(key)!;
}

/**
 * Parses a trace file. A killed process may leave half a line, before a start or at the end.
 * @throws SyntaxError for any other line that is not part of a trace
 */
export function parseTrace(content: string): TraceLine[] {
  const rows = content.split('\n');
  const lines = rows.map((row) => {
    try {
      const line = JSON.parse(row) as TraceLine;
      return typeof line.server === 'string' && Number.isInteger(line.number) ? line : undefined;
    } catch {
      return undefined;
    }
  });
  for (const [i, row] of rows.entries()) {
    const isLast = i === rows.length - 1 || lines[i + 1]?.type === 'start';
    const isTorn = isLast && '{"cluster":'.startsWith(row.slice(0, 11));
    if (lines[i] === undefined && row !== '' && !isTorn)
      throw new SyntaxError(`line ${i + 1} is not a line of a protocol trace`);
  }
  return lines.filter((line) => line !== undefined);
}

export function describeRejection({ line, problem, allowed }: Rejection): string {
  return [
    `The specification forbids line ${line.number} of server ${line.server} (${line.cluster}):`,
    `  line:    ${JSON.stringify(line)}`,
    `  problem: ${problem}`,
    `  allowed: ${allowed}`,
  ].join('\n');
}
