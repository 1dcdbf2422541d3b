/** The timeline as components: the bare canvas, and one with a slider and a pointer that seek. */
import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { drawTimeline } from './drawTimeline.js';
import { type Size, useSize } from './parts.js';
import { useTheme } from './theme.js';
import { TimelineLayout } from './timelineLayout.js';
import type { TimelineModel, TimelineView } from './timelineTypes.js';

/** A canvas that shows a timeline. The other properties become attributes of the canvas. */
export function TimelineCanvas({
  size,
  model,
  view,
  ...attributes
}: { size: Size; model: TimelineModel; view: TimelineView } & Omit<
  JSX.IntrinsicElements['canvas'],
  'size'
>): JSX.Element {
  const canvas = useRef<HTMLCanvasElement>(null);
  const { range, cursorMs, horizonMs, causeChain, marksMs } = view;
  const theme = useTheme();
  useLayoutEffect(
    () => drawTimeline(canvas.current!, size, model, view),
    [size, model, theme, range.fromMs, range.toMs, cursorMs, horizonMs, causeChain, marksMs],
  );
  return <canvas ref={canvas} {...attributes} />;
}

export interface TimelineProps extends TimelineView {
  readonly model: TimelineModel;
  /** The text alternative of the canvas. */
  readonly label: string;
  /** Called when the user picks a time. */
  readonly onSeek?: (ms: number, source: 'lanes' | 'slider') => void;
  /** Called with the factor by which the visible time should grow. */
  readonly onZoom?: (factor: number) => void;
}

export function Timeline({ model, label, onSeek, onZoom, ...view }: TimelineProps): JSX.Element {
  const [ref, size] = useSize();
  const { range, cursorMs = 0, isCompact } = view;
  const seek = ({ buttons, currentTarget, pointerId, offsetX }: PointerEvent) => {
    if (buttons !== 1) return;
    (currentTarget as Element).setPointerCapture(pointerId);
    const ms = new TimelineLayout(size, model, view).msAt(offsetX);
    onSeek?.(Math.min(range.toMs, Math.max(range.fromMs, ms)), 'lanes');
  };
  const zoom = (event: WheelEvent) => {
    event.preventDefault();
    onZoom!(Math.exp(event.deltaY / 400));
  };
  const { fromMs, toMs } = isCompact ? range : model.extent;
  return (
    <div class={`drawing timeline ${isCompact ? 'compact' : ''}`} ref={ref}>
      <TimelineCanvas
        {...{ size, model, view }}
        role="img"
        aria-label={label}
        onPointerDown={onSeek && seek}
        onPointerMove={onSeek && seek}
        onWheel={onZoom && zoom}
      />
      {onSeek && (
        <input
          type="range"
          aria-label="Time"
          aria-valuetext={`${(cursorMs / 1_000).toFixed(3)} s`}
          min={Math.floor(fromMs)}
          max={Math.ceil(toMs)}
          value={Math.round(cursorMs)}
          onInput={({ currentTarget }) => onSeek(currentTarget.valueAsNumber, 'slider')}
        />
      )}
    </div>
  );
}
