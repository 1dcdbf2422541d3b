/** Describes an edit of the schedule, so that the page can show it before the simulator has run. */
import type { Fault } from '../../sim/faults/fault.js';
import { faultText, requestText } from './faultText.js';
import { type Scenario, serverName } from './recording.js';

export interface PendingChange {
  /** The change in a few words, such as `S1 killed`. */
  readonly text: string;
  /** The server that the change affects, if it is a single one. */
  readonly server?: number | undefined;
}

/** Returns what an edit has added or ended. An edit keeps the identity of all other items. */
export function changesBetween(
  { schedule: before }: Scenario,
  { schedule: after }: Scenario,
): PendingChange[] {
  const oldFaults = new Set(before.windows.map(({ fault }) => fault));
  return [
    ...newItems(before.windows, after.windows).map(({ fault }) => {
      const server = serverOf(fault);
      const text = faultText({ fault, server });
      return { text: oldFaults.has(fault) ? `end of ${text}` : text, server };
    }),
    ...newItems(before.deviations, after.deviations).map(({ from, to, drop }) => ({
      text: `message ${serverName(from)} → ${serverName(to)} ${drop ? 'dropped' : 'delayed'}`,
    })),
    ...newItems(before.load, after.load).map(({ command, server }) => ({
      text: `${requestText(command)}${server === undefined ? '' : ` at ${serverName(server)}`}`,
      server,
    })),
  ];
}

function newItems<T>(before: readonly T[], after: readonly T[]): T[] {
  const oldItems = new Set(before);
  return after.filter((item) => !oldItems.has(item));
}

function serverOf(fault: Fault): number | undefined {
  return 'server' in fault && typeof fault.server === 'number' ? fault.server : undefined;
}
