/** The timeline as a component: the canvas, with a slider and the pointer to seek and zoom. */
import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { drawTimeline, laneEdges, type TimelineModel, type TimelineView } from './drawTimeline.js';
import { useSize } from './parts.js';
import { useTheme } from './theme.js';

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
  const canvas = useRef<HTMLCanvasElement>(null);
  const { range, cursorMs = 0, horizonMs, isCompact } = view;
  const theme = useTheme();
  useLayoutEffect(
    () => drawTimeline(canvas.current!, size, model, view),
    [size, model, theme, range.fromMs, range.toMs, cursorMs, horizonMs],
  );
  const seek = (event: PointerEvent) => {
    if (event.buttons !== 1) return;
    canvas.current!.setPointerCapture(event.pointerId);
    const [left, right] = laneEdges(size.width, isCompact);
    const part = Math.min(1, Math.max(0, (event.offsetX - left) / (right - left)));
    onSeek?.(range.fromMs + part * (range.toMs - range.fromMs), 'lanes');
  };
  const zoom = (event: WheelEvent) => {
    event.preventDefault();
    onZoom!(Math.exp(event.deltaY / 400));
  };
  const { fromMs, toMs } = isCompact ? range : model.extent;
  return (
    <div class={`drawing timeline ${isCompact ? 'compact' : ''}`} ref={ref}>
      <canvas
        ref={canvas}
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
