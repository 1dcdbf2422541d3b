/** An instance's chart beside its history. Scrubbing the history replays the path on the chart. */
import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type {
  ActiveStates,
  HistoryEntry,
} from '../../../../services/platform/operations/admin/actorAdmin.js';
import type { ChartOutline } from '../../../../services/platform/operations/monitoring/machineOverview.js';
import { Icon } from '../../../components/parts.js';
import { StateChart } from '../../../components/StateChart.js';
import { columnLayout } from '../../columnLayout.js';
import { eventText, pathsOf, stateText } from '../../statePaths.js';
import { arrowsOfHistory } from '../../takenArrows.js';
import { jsonText, timeText } from '../formats.js';

const playIntervalMs = 700;

/** A step in the past. The entries are kept with it, because new steps push the old ones out. */
interface Position {
  readonly entries: readonly HistoryEntry[];
  readonly step: number;
  readonly isPlaying: boolean;
}

export function Replay(props: {
  readonly chart: ChartOutline;
  readonly value: ActiveStates;
  readonly entries: readonly HistoryEntry[];
}): JSX.Element {
  const layout = useMemo(() => columnLayout(props.chart, 20), [JSON.stringify(props.chart)]);
  const [past, setPast] = useState<Position>();
  const {
    entries,
    step = entries.length - 1,
    isPlaying = false,
  } = (past ?? props) as Pick<Position, 'entries'> & Partial<Position>;
  const taken = useMemo(
    () => arrowsOfHistory(props.chart, entries),
    [layout, JSON.stringify(entries)],
  );
  const last = entries.length - 1;
  const goTo = (next: number, keepsPlaying = false) =>
    setPast(next < last ? { entries, step: next, isPlaying: keepsPlaying } : undefined);
  useEffect(() => {
    const timer = isPlaying ? setTimeout(() => goTo(step + 1, true), playIntervalMs) : undefined;
    return () => clearTimeout(timer);
  }, [past]);
  const list = useRef<HTMLOListElement>(null);
  useLayoutEffect(() => {
    const [box, row] = [list.current!, list.current!.children[step] as HTMLElement | undefined];
    if (row === undefined) return;
    const lowest = row.offsetTop + row.offsetHeight - box.clientHeight;
    box.scrollTop = Math.min(row.offsetTop, Math.max(box.scrollTop, lowest));
  }, [step]);
  const value = past ? entries[step]!.value : props.value;
  const { type: _, ...payload } = entries[step]?.event ?? {};
  return (
    <div class="section">
      <div class="row">
        <button type="button" disabled={last < 1} onClick={() => goTo(past ? step : 0, !isPlaying)}>
          <Icon path={isPlaying ? 'M7 5h2v14H7zM15 5h2v14h-2z' : 'M7 5l12 7-12 7z'} />
          {isPlaying ? 'Stop' : 'Replay'}
        </button>
        <input
          type="range"
          aria-label="Step of the history"
          aria-valuetext={`step ${step + 1}: ${stateText(value)}`}
          max={last}
          value={step}
          disabled={last < 1}
          onInput={({ currentTarget }) => goTo(currentTarget.valueAsNumber)}
        />
        <span class="muted position">
          {past ? `step ${step + 1} of ${last + 1}` : 'at present'}
        </span>
      </div>
      <div class="replay">
        {layout.states.length > 0 && (
          <div style={{ flex: `1 1 ${layout.width * 0.8}px` }}>
            <StateChart
              layout={layout}
              label={`In ${stateText(value)}`}
              active={pathsOf(value)}
              taken={taken.slice(0, step + 1)}
              trail={entries.slice(0, step + 1).map((entry) => pathsOf(entry.value))}
            />
          </div>
        )}
        <div class="steps">
          <ol ref={list} aria-label="History">
            {entries.map((entry, n) => (
              <li key={n} class={n > step ? 'muted' : ''}>
                <button type="button" aria-current={n === step} onClick={() => goTo(n)}>
                  <Step entry={entry} previous={entries[n - 1]} />
                </button>
              </li>
            ))}
          </ol>
          {last < 0 && <p class="hint">This instance has no history.</p>}
          {Object.keys(payload).length > 0 && (
            <div>
              <h3>
                Event <span>of step {step + 1}</span>
              </h3>
              <pre>{jsonText(payload)}</pre>
            </div>
          )}
        </div>
      </div>
    </div>
  );
}

function Step(props: { entry: HistoryEntry; previous: HistoryEntry | undefined }): JSX.Element {
  const { atMs, cause, event, value, error, isIgnored, activity, attempt } = props.entry;
  const state = stateText(value);
  const hasMoved = props.previous === undefined || stateText(props.previous.value) !== state;
  let title = event === undefined || cause === 'start' ? cause : eventText(event.type);
  if (cause === 'attempt') title = `attempt ${attempt} of ${activity}`;
  return (
    <>
      <b>{title}</b>
      <time class="muted mono">{timeText(atMs)}</time>
      {error !== undefined && <small class="bad">{error}</small>}
      {isIgnored && <small class="muted">ignored</small>}
      {hasMoved && state !== '' && <small>→ {state}</small>}
    </>
  );
}
