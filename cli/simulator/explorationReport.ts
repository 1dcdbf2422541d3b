/** Formats the result of an exploration, as text and as JSON. */
import type { Exploration } from '../../sim/explore/explore.js';

/** Describes why a search without a violation ended. */
const ends: Readonly<Record<Exploration['end'], string>> = {
  exhausted: 'the search is complete within its bounds',
  depth: 'stopped at the depth limit',
  states: 'stopped at the state limit',
  milliseconds: 'stopped at the time limit',
  broken: '',
};

/** Formats the verdict, followed by the statistics. */
export function explorationLines(exploration: Exploration): string[] {
  return [
    ...verdictLines(exploration),
    ...cutLines(exploration),
    sizeLine(exploration),
    ...sometimesLines(exploration),
  ];
}

/** Returns the JSON result of an exploration. */
export function explorationDocument(exploration: Exploration): object {
  const { milliseconds, ...rest } = exploration;
  return { ok: exploration.violation === undefined, ...rest, wallMs: Math.round(milliseconds) };
}

/** Formats the progress of a search. */
export function depthLine({ depth, states }: { depth: number; states: number }): string {
  return `depth ${depth}, ${counted(states)} states`;
}

function verdictLines({ end, states, violation }: Exploration): string[] {
  if (violation === undefined) {
    return [`No invariant was violated in ${counted(states)} states: ${ends[end]}.`];
  }
  const { law, detail, trace } = violation;
  const width = String(trace.length).length;
  const steps = trace.map((line, i) => `  ${String(i + 1).padStart(width)} ${line}`);
  return [`${law} is violated: ${detail}.`, ...steps];
}

function cutLines({ cuts }: Exploration): string[] {
  const parts = Object.entries(cuts).map(([bound, count]) => `${counted(count)} by ${bound}`);
  return parts.length === 0 ? [] : [`Pruned by bounds: ${parts.join(', ')}.`];
}

function sizeLine(exploration: Exploration): string {
  const { states, steps, depth, serverStates, messages, milliseconds } = exploration;
  const { statesPerSecond, tableBytes, frontierBytes } = exploration;
  const megabytes = Math.ceil((tableBytes + frontierBytes) / 2 ** 20);
  return (
    `${counted(states)} states of ${counted(serverStates)} server states and ` +
    `${counted(messages)} messages, ${counted(steps)} actions, depth ${depth}; ` +
    `${(milliseconds / 1_000).toFixed(1)} s, ${counted(statesPerSecond)} states/s, ` +
    `${Math.round(tableBytes / states)} bytes per state, ${megabytes} MiB in total.`
  );
}

function sometimesLines({ sometimes }: Exploration): string[] {
  const never = Object.entries(sometimes).flatMap(([what, count]) => (count === 0 ? what : []));
  return never.length === 0 ? [] : [`It never happened that ${never.join(', or that ')}.`];
}

/** Formats an integer with thousands separators. */
function counted(count: number): string {
  return String(count).replaceAll(/\B(?=(\d{3})+$)/gu, ',');
}
