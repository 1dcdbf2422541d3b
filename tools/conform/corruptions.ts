/** Damages conforming traces, to measure how much of a trace the validation really checks. */
import type { TraceLine } from '../../actors/serverParts/protocolTrace.js';

export const corruptionKinds = ['changed field', 'dropped line', 'dropped and renumbered'] as const;

/** Returns a random integer below its argument. */
export type Pick = (below: number) => number;

type Path = readonly string[];

/** Returns a copy of `lines` with one corruption, and a description of it. */
export function corrupt(
  lines: readonly TraceLine[],
  kind: (typeof corruptionKinds)[number],
  pick: Pick,
): { lines: TraceLine[]; change: string } {
  const position = pick(lines.length);
  const line = lines[position]!;
  const name = line.type === 'step' ? line.event : line.type;
  if (kind === 'changed field') {
    const paths = leafPaths(line).filter(([field]) => field !== 'number');
    const path = paths[pick(paths.length)]!;
    const changed = withChangedLeaf(line, path, lines, pick) as TraceLine;
    return { lines: lines.with(position, changed), change: `${name}.${path.join('.')}` };
  }
  const rest = lines.toSpliced(position, 1);
  return { lines: kind === 'dropped line' ? rest : renumbered(rest), change: name };
}

function leafPaths(value: unknown): Path[] {
  if (typeof value !== 'object' || value === null) return [[]];
  return Object.entries(value).flatMap(([key, field]) =>
    leafPaths(field).map((path) => [key, ...path]),
  );
}

/** Changes a number by one, negates a boolean, and gives text another value of the same field. */
function withChangedLeaf(line: TraceLine, path: Path, lines: readonly TraceLine[], pick: Pick) {
  const leafOf = (root: unknown, keys: Path): unknown =>
    keys.reduce((value, key) => (value as Record<string, unknown> | undefined)?.[key], root);
  const copy = structuredClone(line);
  const parent = leafOf(copy, path.slice(0, -1)) as Record<string, unknown>;
  const key = path.at(-1)!;
  const old = parent[key];
  if (typeof old === 'number') parent[key] = old === 0 || pick(2) === 0 ? old + 1 : old - 1;
  else if (typeof old === 'boolean') parent[key] = !old;
  else {
    const others = [...new Set(lines.map((other) => leafOf(other, path)))].filter(
      (value) => value !== old && value !== undefined,
    );
    parent[key] = others.length === 0 ? 'other' : others[pick(others.length)];
  }
  return copy;
}

/** Hides a gap in the numbers, so that only the rules can reveal it. */
function renumbered(lines: readonly TraceLine[]): TraceLine[] {
  const counts = new Map<string, number>();
  return lines.map((line) => {
    const number = line.type === 'start' ? 1 : (counts.get(line.server) ?? 0) + 1;
    counts.set(line.server, number);
    return { ...line, number };
  });
}
