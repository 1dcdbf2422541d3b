/** The view models of runs of a user's code: a protocol of statecharts, or a Raft. */
import type { ChartOutline } from '../../services/platform/operations/admin/chartOutline.js';
import type { Film } from '../../sim/analysis/runRecording.js';
import { type Arrow, type PageEvent, type PageRun, pageRun } from './runViewModel.js';

/** The contents of each message, by the index of the event in which it arrives or is lost. */
type MessageTexts = ReadonlyMap<number, string>;

/** Adds the contents of the messages, and names the sides of a partition by the nodes' ids. */
function nodesPageRun(film: Film, messages: MessageTexts): PageRun {
  const run = pageRun(film);
  const withNodeIds = (label: string) =>
    label.replaceAll(/\bs(\d+)\b/gu, (_, number: string) => film.servers[Number(number) - 1]!);
  const bands = run.bands.map((band) =>
    band.kind === 'partition' ? { ...band, name: withNodeIds(band.name) } : band,
  );
  const events = run.events.map((event, index): PageEvent => {
    const traced = film.trace[index]!;
    if ('fault' in traced && traced.fault.kind === 'partition')
      return { ...event, title: withNodeIds(event.title) };
    return messages.has(index) ? { ...event, message: messages.get(index)! } : event;
  });
  return { ...run, events, bands };
}

/** A user's Raft has roles, terms and logs, but neither our statechart nor our message types. */
export function ownRaftPageRun(film: Film, messages: MessageTexts): PageRun {
  const run = nodesPageRun(film, messages);
  const events = run.events.map((event) => ({ ...event, state: undefined }));
  const arrows = run.arrows.map((arrow): Arrow => {
    const { title } = events[arrow.event]!;
    if (/vote/iu.test(title)) return { ...arrow, about: 'election' };
    return { ...arrow, about: /snap/iu.test(title) ? 'snapshot' : 'entries' };
  });
  return { ...run, events, arrows };
}

/** A protocol has states and contexts. `charts` is in the order of `film.servers`. */
export function protocolPageRun(
  film: Film,
  messages: MessageTexts,
  charts: readonly ChartOutline[],
): PageRun {
  const run = nodesPageRun(film, messages);
  const lastStates = new Map<number, string | undefined>();
  const events = run.events.map((event, index): PageEvent => {
    const traced = film.trace[index]!;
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
  return { ...run, events, arrows, charts };
}
