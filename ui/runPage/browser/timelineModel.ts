/** Turns a run into the lanes, arrows and bars of the timeline. */
import { maxOf } from '../../../machines/basics/arrays.js';
import type { Arrow, Lane, Span, TimelineModel } from '../../components/timelineTypes.js';
import type { OperationBar, PageRun, Arrow as RunArrow } from '../runViewModel.js';
import type { RunModel } from './runModel.js';

export interface RunTimelineModel extends TimelineModel {
  /** `event` is the index of the event in which the message arrived or was lost. */
  readonly arrows: readonly (Arrow & { readonly event: number })[];
}

export function timelineModel(model: RunModel): RunTimelineModel {
  const { run } = model;
  const { endMs, violation, futures } = run;
  const violationLane = run.lanes.findIndex(({ id }) => id === violation?.server);
  return {
    extent: { fromMs: 0, toMs: endMs },
    lanes: run.lanes.map((_, lane) => laneOf(model, lane)),
    namesWidth: run.charts && 24 + 8.5 * maxOf(run.lanes.map(({ id }) => id.length)),
    arrows: run.arrows.filter(({ from, to }) => from >= 0 && to >= 0).map((it) => arrowOf(run, it)),
    clients: clientRows(run),
    violations: (violation ? [violation] : []).map(({ at, law }) => ({
      atMs: at,
      label: law,
      lane: violationLane < 0 ? undefined : violationLane,
    })),
    failureRates: futures?.moments.map(({ at, broken }, n) => ({
      fromMs: at,
      toMs: futures.moments[n + 1]?.at ?? endMs,
      rate: broken / futures.of,
    })),
  };
}

function laneOf({ run, steps }: RunModel, lane: number): Lane {
  const { id, spans, log } = run.lanes[lane]!;
  const states = [...new Set(spans.map(({ role }) => role))];
  return {
    name: id,
    spans: spans.flatMap(({ from, to, role, term }, n): Span[] => {
      const running = {
        fromMs: from,
        toMs: to,
        ...(run.charts
          ? { role: '', label: role, term: 2 + states.indexOf(role) }
          : { role, term }),
      };
      const nextMs = spans[n + 1]?.from ?? run.endMs;
      if (nextMs <= to) return [running];
      return [running, { ...running, fromMs: to, toMs: nextMs, absence: 'down' }];
    }),
    log: log.map(({ at, ...indexes }) => ({ atMs: at, ...indexes })),
    steps: steps[lane]!.map((index) => {
      const { at, summary } = run.events[index]!;
      return { atMs: at, isMinor: summary === undefined };
    }),
    faults: run.bands
      .filter(({ lanes }) => lanes.includes(lane))
      .map(({ from, to, name }) => ({ fromMs: from, toMs: to, label: name })),
  };
}

function arrowOf({ events }: PageRun, { event, from, to, sentAt, at, about, isLost }: RunArrow) {
  const { cause, term, summary } = events[event]!;
  const style = ({ election: 'dashed', snapshot: 'thick', entries: 'solid' } as const)[about];
  // Draw a lost message as a short arrow that stops before the next lane, at the time of loss.
  const lostAfter = isLost ? 0.4 / Math.max(1, Math.abs(to - from)) : undefined;
  return {
    event,
    from,
    to,
    fromMs: sentAt,
    toMs: sentAt + (at - sentAt) / (lostAfter ?? 1),
    term: events[cause - 1]?.term ?? term ?? 0,
    style: style === 'solid' && summary === undefined && !isLost ? ('faint' as const) : style,
    lostAfter,
  };
}

function clientRows({ bars, endMs }: PageRun): TimelineModel['clients'] {
  const rows: OperationBar[][] = [];
  for (const bar of bars) (rows[bar.row] ??= []).push(bar);
  return rows.map((row, n) => ({
    name: rows[n - 1]?.[0]!.client === row[0]!.client ? '' : `client ${row[0]!.client}`,
    bars: row.map(({ from, to = endMs, title, output, outcome, moment, isStuck }) => ({
      fromMs: from,
      toMs: to,
      label:
        (output === undefined ? title : `${title} → ${output}`) +
        { done: '', notDone: ' ✗', unknown: ' ?' }[outcome],
      outcome,
      pointMs: moment,
      isUnexplained: isStuck,
    })),
  }));
}
