/** The playback controls and the timeline, and their short form at the bottom of a phone. */
import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { Icon } from '../../components/parts.js';
import { Timeline } from '../../components/Timeline.js';
import type { Interval } from '../../components/timelineTypes.js';
import { type Player, slowdowns } from './player.js';
import type { Session } from './session.js';
import { timelineModel } from './timelineModel.js';

export function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(3)} s`;
}

export function togglePlayback(player: Player): void {
  if (player.isPlaying) player.pause();
  else player.play();
}

interface Props {
  readonly session: Session;
}

function Transport({ session: { player }, text }: Props & { text?: string }): JSX.Element {
  const verb = player.isPlaying ? 'Pause' : 'Play';
  return (
    <>
      <button type="button" aria-label="Step back" onClick={() => player.step(-1)}>
        <Icon path="M17 6l-8 6 8 6zM6 6v12" />
      </button>
      <button
        type="button"
        class="primary play"
        aria-label={`${verb} the run${text ? ` at ${text}` : ''}`}
        onClick={() => togglePlayback(player)}
      >
        <Icon path={player.isPlaying ? 'M7 5h2v14H7zM15 5h2v14h-2z' : 'M7 5l12 7-12 7z'} />
        {text ? <span class="mono">{text}</span> : verb}
      </button>
      <button type="button" aria-label="Step forward" onClick={() => player.step(1)}>
        <Icon path="M7 6l8 6-8 6zM18 6v12" />
      </button>
    </>
  );
}

/** Returns the range of the compact timeline. Pages overlap, so a drag to the edge turns one. */
function pageAround(ms: number, endMs: number): Interval {
  const fromMs = Math.max(0, Math.floor((ms - 250) / 2_500) * 2_500);
  return { fromMs, toMs: Math.min(endMs, fromMs + 3_000) };
}

function RunTimeline({ session, isCompact }: Props & { isCompact: boolean }): JSX.Element {
  const { player, recording, lesson, fork } = session;
  const { foldsHeartbeats } = player;
  const model = useMemo(
    () => timelineModel(recording, foldsHeartbeats),
    [recording, foldsHeartbeats],
  );
  return (
    <Timeline
      model={model}
      label="Roles, messages and client operations over time"
      range={isCompact ? pageAround(player.ms, recording.endMs) : player.range}
      cursorMs={player.ms}
      horizonMs={lesson && fork.seenMs}
      isCompact={isCompact}
      onSeek={(ms, source) => {
        player.pause();
        player.seek(ms, { keepsRange: source === 'lanes' });
      }}
      onZoom={(factor) => player.zoom(factor)}
    />
  );
}

export function TimePanel({ session }: Props): JSX.Element {
  const { player, recording } = session;
  const heartbeats = useMemo(
    () => recording.messages.filter((it) => it.kind === 'heartbeat' && !it.isResponse).length,
    [recording],
  );
  const toggleFolding = () => {
    player.foldsHeartbeats = !player.foldsHeartbeats;
    session.update();
  };
  return (
    <section class="card time" aria-label="Timeline">
      <div class="bar">
        <span class="row wide">
          <Transport session={session} />
          <span class="now">{seconds(player.ms)}</span>
        </span>
        <button
          type="button"
          class="chip"
          aria-pressed={player.foldsHeartbeats}
          onClick={toggleFolding}
        >
          fold {heartbeats.toLocaleString('en')} heartbeats
        </button>
        <select
          class="chip"
          aria-label="Speed"
          value={player.slowdown}
          onChange={({ currentTarget }) => {
            player.slowdown = Number(currentTarget.value);
            session.update();
          }}
        >
          {slowdowns.map((slowdown) => (
            <option value={slowdown}>{slowdown === 1 ? 'real time' : `1/${slowdown} speed`}</option>
          ))}
        </select>
        <button type="button" class="chip" aria-label="Zoom out" onClick={() => player.zoom(2)}>
          −
        </button>
        <button type="button" class="chip" aria-label="Zoom in" onClick={() => player.zoom(0.5)}>
          +
        </button>
        <button type="button" class="wide" onClick={() => session.forkHere()}>
          Fork here
        </button>
      </div>
      <p class="caption wide" aria-live={player.isPlaying ? 'off' : 'polite'}>
        {recording.events[player.shownIndex]!.text}{' '}
        {player.ms < session.fork.seenMs - 1 && (
          <span class="muted">Paler: the future of this run. A change here forks it.</span>
        )}
      </p>
      <RunTimeline session={session} isCompact={false} />
    </section>
  );
}

export function Dock({ session, onTools }: Props & { onTools: () => void }): JSX.Element {
  const { player, recording } = session;
  return (
    <>
      <p class="muted caption">{recording.events[player.shownIndex]!.text}</p>
      <RunTimeline session={session} isCompact={true} />
      <div class="row">
        <Transport session={session} text={seconds(player.ms)} />
        <button type="button" onClick={() => session.forkHere()}>
          Fork
        </button>
        <button type="button" class="break" onClick={onTools}>
          Break…
        </button>
      </div>
    </>
  );
}
