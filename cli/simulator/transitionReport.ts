/** Formats the transition coverage of the statecharts. */
import type { Campaign } from '../../properties/search/campaign.js';
import { unreachable } from '../../properties/search/unreachable.js';

/** Lists the untaken transitions. Those known to be unreachable are listed with the reason. */
export function transitionLines({ taken, total, untaken }: Campaign['transitions']): string[] {
  if (total === 0) return [];
  const unexplained = untaken.filter((line) => unreachable[line] === undefined);
  const reasons = new Set(untaken.flatMap((line) => unreachable[line] ?? []));
  return [
    `${taken} of ${total} transitions of the statecharts were taken`,
    ...(unexplained.length === 0
      ? []
      : ['Never taken, by event and position:', ...groupByChart(unexplained)]),
    ...[...reasons].flatMap((reason) => [
      `No run can take these: ${reason}`,
      ...groupByChart(untaken.filter((line) => unreachable[line] === reason)),
    ]),
    '',
  ];
}

/** Groups `leader: Ask line 1` and `leader: Ask line 3` into `  leader: Ask 1 3`. */
function groupByChart(lines: readonly string[]): string[] {
  const charts = new Map<string, Map<string, string[]>>();
  for (const line of lines) {
    const [, chart, event, number] = /^(.+?): (.+) line (\d+)$/u.exec(line)!;
    const events = charts.get(chart!) ?? new Map<string, string[]>();
    charts.set(chart!, events.set(event!, [...(events.get(event!) ?? []), number!]));
  }
  return [...charts].map(([chart, events]) => {
    const numbered = [...events].map(([event, numbers]) => `${event} ${numbers.join(' ')}`);
    return `  ${chart}: ${numbered.join(', ')}`;
  });
}
