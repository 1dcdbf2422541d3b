/** The layout of the page, its header, and its keys. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { knownBugs } from '../knownBugs.js';
import { lessons } from '../lessons.js';
import { tools } from '../tools.js';
import { ClusterPanel } from './ClusterPanel.js';
import { HelpDialog, InvariantsDialog, ShareDialog } from './Dialogs.js';
import { ChallengePanel, killLeader, LessonPanel, WelcomePanel } from './GuidePanels.js';
import { LogsPanel } from './LogsPanel.js';
import { ChartPanel, StepPanel } from './StepPanels.js';
import type { Session } from './session.js';
import { Dock, seconds, TimePanel, togglePlayback } from './TimePanel.js';
import { ToolBar, ToolRail } from './Tools.js';

const dialogs = { invariants: InvariantsDialog, share: ShareDialog, help: HelpDialog };

type OpenDialog = (name: keyof typeof dialogs) => void;

export const phoneWidth = matchMedia('(max-width: 900px)');

export function App({ session }: { readonly session: Session }): JSX.Element {
  const [dialog, setDialog] = useState<keyof typeof dialogs>();
  const [showsTools, setShowsTools] = useState(false);
  const open: OpenDialog = (name) => {
    session.player.pause();
    setDialog(name);
  };
  useEffect(() => {
    const listener = (event: KeyboardEvent) => onKey(event, session, open);
    addEventListener('keydown', listener);
    addEventListener('click', releaseFocus);
    return () => {
      removeEventListener('keydown', listener);
      removeEventListener('click', releaseFocus);
    };
  }, []);
  const Dialog = dialog && dialogs[dialog];
  const isPhone = phoneWidth.matches;
  const guide = session.lesson ? (
    <LessonPanel session={session} />
  ) : (
    <WelcomePanel session={session} />
  );
  const showCluster = () => {
    setShowsTools(false);
    document.querySelector('.cluster')!.scrollIntoView({ block: 'center' });
  };
  return (
    <>
      <Header session={session} open={open} />
      {!isPhone && <ToolRail session={session} />}
      <main aria-busy={session.player.isWaiting}>
        {isPhone && <Pickers session={session} open={open} />}
        {isPhone ? guide : <ToolBar session={session} />}
        <ClusterPanel session={session} />
        <LogsPanel session={session} />
        <TimePanel session={session} />
        {session.notice && (
          <div class="notice row" role="alert">
            <span>{session.notice}</span>
            <button type="button" onClick={() => session.update({ notice: undefined })}>
              Dismiss
            </button>
          </div>
        )}
      </main>
      <aside aria-label="Details">
        {!isPhone && guide}
        <ChartPanel session={session} />
        <StepPanel session={session} />
        <ChallengePanel session={session} />
      </aside>
      {isPhone && (
        <footer>
          {showsTools ? (
            <ToolRail session={session} onPicked={showCluster} />
          ) : (
            <ToolBar session={session} />
          )}
          <Dock session={session} onTools={() => setShowsTools(!showsTools)} />
        </footer>
      )}
      {Dialog && <Dialog session={session} onClose={() => setDialog(undefined)} />}
    </>
  );
}

interface HeaderProps {
  readonly session: Session;
  readonly open: OpenDialog;
}

function Header({ session, open }: HeaderProps): JSX.Element {
  const { recording, player } = session;
  const broken = recording.violations.filter(({ at }) => at <= player.ms);
  const verdict = recording.verdict && recording.verdict.at <= player.ms && recording.verdict.type;
  const count = recording.operations.filter(({ called }) => called <= player.ms).length;
  return (
    <header>
      <h1>raftchart</h1>
      {!phoneWidth.matches && <Pickers session={session} open={open} />}
      <SimulationStatus session={session} />
      <button
        type="button"
        class={`verdict ${broken.length > 0 ? 'bad' : 'ok'}`}
        onClick={() => open('invariants')}
      >
        {broken.length > 0 ? (
          <span>
            ✗ {broken.length}{' '}
            <span class="roomy">of {recording.invariants.length} invariants </span>
            violated
          </span>
        ) : (
          <span>
            ✓ <span class="wide">{recording.invariants.length} </span>invariants
            <span class="roomy"> hold</span>
          </span>
        )}
      </button>
      <button
        type="button"
        class={`verdict ${verdict ? 'bad' : 'ok'}`}
        onClick={() => open('invariants')}
      >
        <span>
          {verdict
            ? { violated: '✗ Not linearizable', undecided: '? Undecided' }[verdict]
            : '✓ Linearizable'}
          <span class="roomy">
            , {count} {count === 1 ? 'operation' : 'operations'}
          </span>
        </span>
      </button>
      {!phoneWidth.matches && <HeaderButtons open={open} />}
    </header>
  );
}

/**
 * Says that the simulator is running. The live region always exists and is outside the busy `main`,
 * because screen readers announce neither a new region nor a change in a busy one.
 */
function SimulationStatus({ session }: { readonly session: Session }): JSX.Element {
  const changes = session.pendingChanges.map(({ text }) => text).join(', ');
  return (
    <p class="simulating" role="status" aria-label="Simulator">
      {session.player.isWaiting && <span>Simulating{changes && `: ${changes}`}…</span>}
    </p>
  );
}

function HeaderButtons({ open }: Pick<HeaderProps, 'open'>): JSX.Element {
  return (
    <>
      <button type="button" class="primary" onClick={() => open('share')}>
        Share
      </button>
      <button type="button" aria-label="Help" onClick={() => open('help')}>
        ?
      </button>
    </>
  );
}

function forkName(index: number): string {
  return index < 26 ? String.fromCharCode(65 + index) : String(index + 1);
}

function Pickers({ session, open }: HeaderProps): JSX.Element {
  const { forks, fork, lesson, recording } = session;
  const bug = knownBugs.find(({ id }) => id === recording.scenario.bug);
  return (
    <div class="row pickers">
      <select
        aria-label="Lessons"
        value={lesson?.lesson.id ?? ''}
        onChange={({ currentTarget }) => {
          const picked = lessons.find(({ id }) => id === currentTarget.value);
          void (picked ? session.showStep(picked, 0) : session.reset());
        }}
      >
        <option value="">Free play</option>
        {lessons.map(({ id, title }, n) => (
          <option value={id}>
            Lesson {n + 1}: {title}
          </option>
        ))}
      </select>
      {forks.length > 1 && (
        <select
          aria-label="Fork"
          value={forks.indexOf(fork)}
          onChange={({ currentTarget }) => session.switchFork(Number(currentTarget.value))}
        >
          {forks.map(({ forkedMs }, n) => (
            <option value={n}>
              Fork {forkName(n)}
              {forkedMs > 0 && `, at ${seconds(forkedMs)}`}
            </option>
          ))}
        </select>
      )}
      {phoneWidth.matches && <HeaderButtons open={open} />}
      {bug && <b class="bug">Bug on: {bug.name}</b>}
    </div>
  );
}

/** A button that the pointer has clicked gives up the focus, so that Space plays and pauses. */
function releaseFocus({ detail, target }: MouseEvent): void {
  const button = (target as Element).closest<HTMLElement>('button, [role=button]');
  // A click that the keyboard has caused has the count 0.
  if (detail > 0 && !button?.closest('dialog')) button?.blur();
}

function onKey(event: KeyboardEvent, session: Session, open: OpenDialog): void {
  const { key, shiftKey } = event;
  const target = event.target as Element;
  if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return;
  if (target.closest('dialog, select') || (key === ' ' && target.closest('button'))) return;
  const { player } = session;
  const move = (direction: 1 | -1) => () =>
    shiftKey ? player.seek(player.ms + direction * 100) : player.step(direction);
  const actions = new Map<string, () => void>([
    [' ', () => togglePlayback(player)],
    ['ArrowLeft', move(-1)],
    ['ArrowRight', move(1)],
    ['Home', () => player.seek(0)],
    ['End', () => player.seek(player.recording.endMs)],
    ['+', () => player.zoom(0.5)],
    ['-', () => player.zoom(2)],
    ['k', () => killLeader(session)],
    ['K', () => killLeader(session)],
    ['Escape', () => session.pickTool(tools[0]!)],
    ['?', () => open('help')],
  ]);
  const action = /^[1-7]$/u.test(key)
    ? () => session.clickServer(Number(key) - 1)
    : actions.get(key);
  if (action === undefined) return;
  event.preventDefault();
  action();
}
