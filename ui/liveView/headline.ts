/** Builds the live view's headline: the cluster's availability, and how many servers may fail. */
import type { LiveFrame } from '../../services/platform/operations/monitoring/live/liveFrame.js';

export interface Headline {
  readonly tone: 'ok' | 'warn' | 'bad';
  readonly text: string;
}

export function headlineOf({ groups, isMemoryFull }: LiveFrame): Headline {
  if (groups.length === 0) return { tone: 'bad', text: 'No server runs in this process.' };
  const failingGroups = groups.filter(({ problem }) => problem !== undefined);
  if (failingGroups.length === groups.length)
    return { tone: 'bad', text: `Not serving: ${failingGroups[0]!.problem}.` };
  if (failingGroups.length > 0) {
    const names = failingGroups.map(({ name }) => name).join(', ');
    return { tone: 'bad', text: `Partly serving. Not serving: ${names}.` };
  }
  const servingText = isMemoryFull ? 'Serving, but the memory is full.' : 'Serving.';
  if (groups.some(({ canLose }) => canLose === undefined)) {
    const text = `${servingText} A leader has not reported how many servers it can lose.`;
    return { tone: 'warn', text };
  }
  const canLose = groups.map((group) => group.canLose!).reduce((a, b) => Math.min(a, b));
  if (canLose === 0) return { tone: 'warn', text: `${servingText} Can lose no more servers.` };
  const text = `${servingText} Can lose ${canLose} more server${canLose === 1 ? '' : 's'}.`;
  return { tone: isMemoryFull ? 'warn' : 'ok', text };
}
