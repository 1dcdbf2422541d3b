/** The timeline of a run, with its pointer input: selection, tooltips, panning and zooming. */
import type { JSX } from 'preact';
import { useMemo, useRef, useState } from 'preact/hooks';
import { useSize } from '../../components/parts.js';
import { TimelineCanvas } from '../../components/Timeline.js';
import { TimelineLayout } from '../../components/timelineLayout.js';
import type { CauseChain } from '../../components/timelineTypes.js';
import type { Navigation } from './navigation.js';
import { formatTime, type RunModel } from './runModel.js';
import { type RunTimelineModel, timelineModel } from './timelineModel.js';

const highlightedCausesMax = 40;
const laneHeightMin = 74;
/** A press counts as a click if the pointer moves less than this, in px. */
const clickTolerancePx = 4;
/** How close the pointer must be to an event to select it, in px. */
const hitRadiusPx = 14;

export function RunTimeline({ navigation }: { readonly navigation: Navigation }): JSX.Element {
  const { model, cursor, cursorMs, range, matches } = navigation;
  const { events } = model.run;
  const [ref, size] = useSize();
  const [tip, setTip] = useState<{ index: number; x: number; y: number }>();
  const drag = useRef({ xByPointer: new Map<number, number>(), movedPx: 0, isInOverview: false });
  const timeline = useMemo(() => timelineModel(model), [model]);
  const causeChain = useMemo(() => causeChainOf(model, timeline, cursor), [timeline, cursor]);
  const marksMs = useMemo(() => matches.map((index) => events[index]!.at), [matches]);
  const view = { range, cursorMs, causeChain, marksMs, formatTime };
  const layout = new TimelineLayout(size, timeline, view);

  const pan = (px: number) => navigation.show(layout.msAt(layout.left + px));
  const centreOn = (x: number) =>
    navigation.show(layout.msAt(x, timeline.extent) - navigation.visibleMs / 2);
  const onWheel = (event: WheelEvent) => {
    const { deltaX, deltaY, shiftKey, offsetX } = event;
    event.preventDefault();
    if (shiftKey || Math.abs(deltaX) > Math.abs(deltaY)) pan(deltaX || deltaY);
    else navigation.zoom(1.0018 ** deltaY, layout.msAt(offsetX));
  };
  const onPointerDown = ({ currentTarget, pointerId, offsetX, offsetY }: PointerEvent) => {
    (currentTarget as Element).setPointerCapture(pointerId);
    drag.current.xByPointer.set(pointerId, offsetX);
    drag.current.movedPx = 0;
    drag.current.isInOverview = offsetY > layout.bottom;
    setTip(undefined);
    if (drag.current.isInOverview) centreOn(offsetX);
  };
  const onPointerMove = ({ pointerId, offsetX: x, offsetY: y }: PointerEvent) => {
    const { xByPointer, isInOverview } = drag.current;
    const previousX = xByPointer.get(pointerId);
    if (previousX === undefined) {
      const index = eventAt(model, timeline, layout, x, y);
      return setTip(index === undefined ? undefined : { index, x, y });
    }
    const otherX = [...xByPointer].find(([id]) => id !== pointerId)?.[1];
    xByPointer.set(pointerId, x);
    drag.current.movedPx += Math.abs(x - previousX);
    if (isInOverview) return centreOn(x);
    if (otherX === undefined) return pan(previousX - x);
    const distance = (fromX: number) => Math.max(1, Math.abs(fromX - otherX));
    navigation.zoom(distance(previousX) / distance(x), layout.msAt(otherX));
  };
  const onPointerUp = ({ pointerId, offsetX: x, offsetY: y }: PointerEvent) => {
    const { xByPointer, movedPx, isInOverview } = drag.current;
    if (!xByPointer.delete(pointerId) || movedPx >= clickTolerancePx || isInOverview) return;
    navigation.goTo(eventAt(model, timeline, layout, x, y) ?? model.indexAt(layout.msAt(x)));
  };

  const describe = (index: number) =>
    [model.titleOf(index), events[index]!.summary].filter(Boolean).join(' – ');
  const rowCount = timeline.clients!.length;
  const heightMin = timeline.lanes.length * laneHeightMin + rowCount * (rowCount > 16 ? 13 : 22);
  return (
    <div class="drawing timeline" ref={ref} style={{ minHeight: `${heightMin + 76}px` }}>
      <TimelineCanvas
        {...{ size, view, onWheel, onPointerDown, onPointerMove, onPointerUp }}
        model={timeline}
        id="lanes"
        role="slider"
        tabIndex={0}
        aria-label="The event at the cursor"
        aria-valuemin={1}
        aria-valuemax={Math.max(1, events.length)}
        aria-valuenow={cursor + 1}
        aria-valuetext={events[cursor] && `${formatTime(cursorMs)}, ${describe(cursor)}`}
        onPointerCancel={({ pointerId }) => drag.current.xByPointer.delete(pointerId)}
        onPointerLeave={() => setTip(undefined)}
      />
      {tip && (
        <div
          role="tooltip"
          style={{
            left: `${Math.max(0, size.width - tip.x < 300 ? tip.x - 290 : tip.x + 14)}px`,
            top: `${tip.y + 16}px`,
          }}
        >
          {describe(tip.index)}
        </div>
      )}
    </div>
  );
}

function causeChainOf(model: RunModel, { arrows }: RunTimelineModel, cursor: number): CauseChain {
  const chain = new Set(model.causes(cursor, highlightedCausesMax));
  const events = [...chain].flatMap((index) => model.run.events[index] ?? []);
  return {
    points: events.filter(({ lane }) => lane >= 0).map(({ at, lane }) => ({ atMs: at, lane })),
    arrows: arrows.filter(({ event }) => chain.has(event)),
  };
}

/** Returns the index of the event at a point: a client's request, a step or a message. */
function eventAt(
  { run }: RunModel,
  { arrows, lanes }: RunTimelineModel,
  layout: TimelineLayout,
  x: number,
  y: number,
): number | undefined {
  const lane = layout.laneAt(y);
  if (lane >= lanes.length) {
    const operation = run.bars.findIndex(({ row, from, to = run.endMs }) => {
      const isNear = layout.x(from) - hitRadiusPx / 2 <= x && x <= layout.x(to) + hitRadiusPx / 2;
      return isNear && row === layout.clientAt(y);
    });
    const index = run.events.findIndex((event) => event.operation === operation);
    return index < 0 ? undefined : index;
  }
  let nearest: number | undefined;
  let nearestPx = hitRadiusPx;
  const consider = (index: number, distancePx: number) => {
    if (distancePx < nearestPx) [nearest, nearestPx] = [index, distancePx];
  };
  for (const [index, event] of run.events.entries()) {
    if (event.lane !== lane || event.type === 'lost') continue;
    consider(index, Math.hypot(layout.x(event.at) - x, (layout.laneY(lane) - y) / 2));
  }
  for (const arrow of arrows) {
    const [x1, y1, x2, y2] = layout.segmentOf(arrow);
    const fraction = (y - y1) / (y2 - y1);
    if (fraction >= 0 && fraction <= 1)
      consider(arrow.event, Math.abs(x1 + fraction * (x2 - x1) - x) + 1);
  }
  return nearest;
}
