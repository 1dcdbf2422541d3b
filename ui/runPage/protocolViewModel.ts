/** The view model of a run of a user's protocol: states and contexts, not roles, terms and logs. */
import type { ChartOutline } from '../../services/operations/admin/chartOutline.js';
import type { Film } from '../../sim/analysis/runRecording.js';
import { type PageEvent, type PageRun, pageRun } from './runViewModel.js';

/** `charts` has the chart of each node, in the order of `film.servers`. */
export function protocolPageRun(film: Film, charts: readonly ChartOutline[]): PageRun {
  const run = pageRun(film);
  const withNodeIds = (label: string) =>
    label.replaceAll(/\bs(\d+)\b/gu, (_, number: string) => film.servers[Number(number) - 1]!);
  const bands = run.bands.map((band) =>
    band.kind === 'partition' ? { ...band, name: withNodeIds(band.name) } : band,
  );
  const lastStates = new Map<number, string | undefined>();
  const events = run.events.map((event, index): PageEvent => {
    const traced = film.trace[index]!;
    if ('fault' in traced && traced.fault.kind === 'partition')
      return { ...event, title: withNodeIds(event.title) };
    if (traced.type !== 'step') return event;
    const { summary: _, isMilestone: __, ...rest } = event;
    const { lane, state = '', changes = [] } = event;
    const isNewState = traced.event === 'Restart' || lastStates.get(lane) !== state;
    lastStates.set(lane, state);
    const summary = [
      ...(isNewState && state !== '' ? [`is ${state}`] : []),
      ...changes.map(([name, , after]) => `${name} = ${after || 'none'}`),
    ].join(', ');
    return {
      ...rest,
      ...(summary !== '' && { summary }),
      ...(isNewState && { isMilestone: true }),
    };
  });
  const arrows = run.arrows.map((arrow) => ({ ...arrow, about: 'entries' as const }));
  return { ...run, events, bands, arrows, charts };
}
