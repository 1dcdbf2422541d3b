/** Draws servers on a ring, with their links and messages. Shape is role, and colour is term. */
import type { JSX } from 'preact';
import { useId, useState } from 'preact/hooks';
import { actionProps, Crown, type Size, useSize } from './parts.js';
import { termColour } from './theme.js';

export interface ClusterServer {
  readonly id: number;
  readonly name: string;
  /** `leader`, `candidate`, `preCandidate` or `follower`. */
  readonly role: string;
  readonly term: number;
  /** Why the server takes no part, such as `down`, `paused` or `silent`. */
  readonly absence?: string | undefined;
  /** The line next to the server, such as `candidate, 2 votes`. */
  readonly caption: string;
  /** The server's faults, in a few words. */
  readonly warning?: string | undefined;
  /** Whether a change to the server is about to take effect. */
  readonly isPending?: boolean | undefined;
  /** The part of the election timeout that is left, from 0 to 1. */
  readonly timeLeft?: number | undefined;
}

export interface ClusterMessage {
  readonly key: string;
  readonly from: number;
  readonly to: number;
  /** The part of the way that the message has covered, from 0 to 1. */
  readonly progress: number;
  readonly term: number;
  readonly label: string;
  readonly isResponse: boolean;
  /** A minor message is small, and has no visible label. */
  readonly isMinor: boolean;
  readonly isLost: boolean;
}

export type Link = readonly [from: number, to: number];

export interface ClusterProps {
  readonly servers: readonly ClusterServer[];
  readonly messages?: readonly ClusterMessage[];
  readonly isCut?: (from: number, to: number) => boolean;
  readonly selected?: number | undefined;
  readonly onServer?: (id: number) => void;
  readonly onMessage?: ((key: string) => void) | undefined;
  /** Called with the links that the pointer was dragged across. */
  readonly onSwipe?: (links: readonly Link[]) => void;
}

type Point = readonly [x: number, y: number];

export function Cluster(props: ClusterProps): JSX.Element {
  const { servers, messages = [], isCut = () => false, onServer, onMessage, onSwipe } = props;
  const [ref, size] = useSize();
  const [swipe, setSwipe] = useState<readonly [Point, Point]>();
  const hatch = useId();
  const radius = serverRadius(size, servers.length);
  const points = new Map(
    servers.map(({ id }, position) => [id, ringPoint(position, servers.length, size, radius)]),
  );
  const byId = new Map(servers.map((server) => [server.id, server]));
  const links = servers.flatMap((a, n) => servers.slice(n + 1).map((b): Link => [a.id, b.id]));
  const pointOf = ({ clientX, clientY }: PointerEvent): Point => {
    const { left, top } = ref.current!.getBoundingClientRect();
    return [clientX - left, clientY - top];
  };
  const swipeProps = onSwipe && {
    onPointerDown: (event: PointerEvent) => {
      if (event.pointerType === 'touch' || (event.target as Element).closest('g[role]')) return;
      (event.currentTarget as Element).setPointerCapture(event.pointerId);
      setSwipe([pointOf(event), pointOf(event)]);
    },
    onPointerMove: (event: PointerEvent) => swipe && setSwipe([swipe[0], pointOf(event)]),
    onPointerCancel: () => setSwipe(undefined),
    onPointerUp: (event: PointerEvent) => {
      if (swipe === undefined) return;
      setSwipe(undefined);
      const crossed = links.filter(([a, b]) =>
        intersect(swipe[0], pointOf(event), points.get(a)!, points.get(b)!),
      );
      if (crossed.length > 0) onSwipe(crossed);
    },
  };
  return (
    <div class="drawing" ref={ref}>
      <svg role="group" aria-label="Servers and messages" {...swipeProps}>
        <pattern
          id={hatch}
          width="7"
          height="7"
          patternUnits="userSpaceOnUse"
          patternTransform="rotate(45)"
        >
          <rect width="7" height="7" fill="var(--down)" />
          <rect width="2" height="7" fill="var(--hatch)" />
        </pattern>
        {links.map(([a, b]) => (
          <LinkLine
            key={`${a} ${b}`}
            ends={[points.get(a)!, points.get(b)!]}
            names={[byId.get(a)!.name, byId.get(b)!.name]}
            cuts={[isCut(a, b), isCut(b, a)]}
            isIdle={Boolean(byId.get(a)!.absence ?? byId.get(b)!.absence)}
          />
        ))}
        {servers.map((server) => (
          <Server
            key={server.id}
            server={server}
            at={points.get(server.id)!}
            radius={radius}
            hatch={hatch}
            isTop={server === servers[0]}
            isSelected={server.id === props.selected}
            act={onServer && (() => onServer(server.id))}
          />
        ))}
        {messages.map((message) => {
          const [from, to] = [byId.get(message.from), byId.get(message.to)];
          if (from === undefined || to === undefined) return null;
          // The copies of a broadcast share one label.
          const first = messages.find(
            (it) => it.label === message.label && (it.from === from.id || it.to === to.id),
          );
          return (
            <Message
              key={message.key}
              message={message}
              hasLabel={!message.isMinor && first === message}
              ends={[points.get(from.id)!, points.get(to.id)!]}
              radius={radius}
              name={`${message.label} from ${from.name} to ${to.name}`}
              act={onMessage && (() => onMessage(message.key))}
            />
          );
        })}
        {swipe && <path d={`M${swipe.join('L')}`} stroke="var(--fault)" stroke-width="2.5" />}
      </svg>
    </div>
  );
}

function serverRadius({ width, height }: Size, count: number): number {
  const room = Math.min(width, height) - (count > 5 ? 50 : 0);
  return room < 270 ? 23 : room < 340 ? 27 : 32;
}

function ringPoint(position: number, count: number, size: Size, radius: number): Point {
  const angle = (2 * Math.PI * position) / count;
  const lowest = -Math.cos((2 * Math.PI * Math.floor(count / 2)) / count);
  const [top, bottom] = [radius + 44, size.height - radius - 38];
  const radiusY = count === 1 ? 0 : Math.max(0, bottom - top) / (1 + lowest);
  const radiusX = Math.min(radiusY * 1.45, size.width / 2 - radius - 32);
  const centreY = count === 1 ? size.height / 2 : top + radiusY;
  return [size.width / 2 + radiusX * Math.sin(angle), centreY - radiusY * Math.cos(angle)];
}

/** Whether the segments ab and cd cross. */
function intersect(a: Point, b: Point, c: Point, d: Point): boolean {
  const side = (p: Point, q: Point, r: Point) =>
    Math.sign((q[0] - p[0]) * (r[1] - p[1]) - (q[1] - p[1]) * (r[0] - p[0]));
  return side(a, b, c) * side(a, b, d) < 0 && side(c, d, a) * side(c, d, b) < 0;
}

function degreesOf([a, b]: readonly [Point, Point]): number {
  return (Math.atan2(b[1] - a[1], b[0] - a[0]) * 180) / Math.PI;
}

function LinkLine(props: {
  ends: readonly [Point, Point];
  names: readonly [string, string];
  cuts: readonly [forward: boolean, backward: boolean];
  isIdle: boolean;
}): JSX.Element {
  const { ends, names, cuts, isIdle } = props;
  const d = `M${ends.join('L')}`;
  if (!cuts.includes(true)) {
    return (
      <path d={d} stroke="var(--line)" stroke-width="1.5" stroke-dasharray={isIdle ? '2 5' : 0} />
    );
  }
  const [a, b] = ends;
  const isOneWay = cuts.includes(false);
  const turn = degreesOf(ends) + (cuts[0] ? 0 : 180);
  const [from, to] = cuts[0] ? names : names.toReversed();
  const label = isOneWay ? `cut from ${from} to ${to}` : `cut between ${from} and ${to}`;
  return (
    <g role="img" aria-label={label} stroke="var(--fault)" fill="none">
      <path d={d} stroke-width="1.2" stroke-dasharray="6 5" opacity="0.7" />
      <g transform={`translate(${(a[0] + b[0]) / 2} ${(a[1] + b[1]) / 2}) rotate(${turn})`}>
        <circle r="9" fill="var(--panel)" stroke="none" />
        <path
          d={isOneWay ? 'M-6-5l7 5-7 5M5-7v14' : 'M-5-5l10 10m0-10l-10 10'}
          stroke-width="2.2"
        />
      </g>
    </g>
  );
}

function Server(props: {
  server: ClusterServer;
  at: Point;
  radius: number;
  hatch: string;
  isTop: boolean;
  isSelected: boolean;
  act: (() => void) | undefined;
}): JSX.Element {
  const { server, at, radius, isTop } = props;
  const { name, role, term, absence, caption, warning, timeLeft } = server;
  const isLeader = role === 'leader' && absence === undefined;
  const colour = termColour(term);
  const fill = absence ? `url(#${props.hatch})` : termColour(term, !isLeader);
  const dashes = absence ? '4 4' : { candidate: '9 4', preCandidate: '2 4' }[role];
  const captionY = isTop ? -radius - (isLeader ? 28 : 13) : radius + 20;
  const label = [name, caption, `term ${term}`, ...(warning ? [warning] : [])].join(', ');
  return (
    <g transform={`translate(${at.join(' ')})`} text-anchor="middle">
      <g {...actionProps(label, props.act)}>
        {props.isSelected && (
          <circle
            r={radius + 10}
            fill="var(--selected)"
            stroke="var(--muted)"
            stroke-dasharray="1 3"
          />
        )}
        <circle class="focus-ring" r={radius + 10} />
        {server.isPending && (
          <circle
            r={radius + 10}
            fill="none"
            stroke="var(--fault)"
            stroke-width="2.5"
            stroke-dasharray="6 5"
          />
        )}
        {isLeader && <circle r={radius + 5} fill="var(--panel)" stroke={colour} stroke-width="3" />}
        {isLeader && <Crown x={0} y={-radius - 9} scale={1} fill={colour} />}
        {timeLeft !== undefined && (
          <circle
            r={radius + 5}
            fill="none"
            stroke={colour}
            stroke-width="3"
            opacity="0.45"
            pathLength={1}
            stroke-dasharray={`${timeLeft} 1`}
            transform="rotate(-90)"
          />
        )}
        <circle r={radius} fill="var(--panel)" />
        <circle
          r={radius}
          fill={fill}
          stroke={absence ? 'var(--muted)' : colour}
          stroke-width={absence ? 1 : 2.5}
          stroke-dasharray={dashes}
        />
      </g>
      <g class="lettering" aria-hidden="true">
        <text y={radius > 25 ? 2 : 0} class={`strong ${isLeader ? 'inverse' : ''}`}>
          {name}
        </text>
        <text y={radius > 25 ? 16 : 12} class={`small ${isLeader ? 'inverse' : ''}`}>
          {absence ?? `term ${term}`}
        </text>
        <text y={captionY} class="muted halo">
          {caption}
        </text>
        {warning && (
          <text
            x={isTop ? radius + 14 : 0}
            y={isTop ? -radius / 2 : captionY + 13}
            text-anchor={isTop ? 'start' : 'middle'}
            class="fault halo small"
          >
            {warning}
          </text>
        )}
      </g>
    </g>
  );
}

function Message(props: {
  message: ClusterMessage;
  hasLabel: boolean;
  ends: readonly [Point, Point];
  radius: number;
  name: string;
  act: (() => void) | undefined;
}): JSX.Element {
  const { message, ends, radius } = props;
  const [[x1, y1], [x2, y2]] = ends;
  const length = Math.hypot(x2 - x1, y2 - y1) || 1;
  const [dx, dy] = [(x2 - x1) / length, (y2 - y1) / length];
  const margin = Math.min(radius + 14, length / 2);
  const distance = margin + message.progress * (length - 2 * margin);
  // Messages keep to the right, so that the two directions of a link do not collide.
  const [x, y] = [x1 + dx * distance - dy * 5, y1 + dy * distance + dx * 5];
  const colour = message.isLost ? 'var(--fault)' : termColour(message.term);
  return (
    <g transform={`translate(${x} ${y})`}>
      <g {...actionProps(props.name, props.act)}>
        {props.act && <circle class="focus-ring" r="15" />}
        <path
          d="M-10-6H4L12 0 4 6H-10Z"
          transform={`rotate(${degreesOf(ends)}) scale(${message.isMinor ? 0.6 : 1})`}
          fill={message.isResponse || message.isLost ? 'var(--panel)' : colour}
          stroke={colour}
          stroke-width="2"
          stroke-linejoin="round"
          stroke-dasharray={message.isLost ? '3 2' : undefined}
        />
      </g>
      {props.hasLabel && (
        <text
          y={Math.abs(dx) > 0.7 ? -14 : 4}
          {...labelPlacement(dx)}
          class="halo"
          aria-hidden="true"
        >
          {message.label}
        </text>
      )}
    </g>
  );
}

/** Places a label above a message that moves sideways, and otherwise beside it. */
function labelPlacement(dx: number): { x: number; 'text-anchor': string } {
  if (Math.abs(dx) > 0.7) return { x: 0, 'text-anchor': 'middle' };
  return dx < 0 ? { x: -14, 'text-anchor': 'end' } : { x: 14, 'text-anchor': 'start' };
}
