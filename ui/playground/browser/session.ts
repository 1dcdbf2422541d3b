/** The playground's state, and the user's actions on it. UI components only read this state. */
import { editTime, extendRun, initialScenario, runMsMax, withoutLaterFaults } from '../edits.js';
import { lostWriteLaw } from '../knownBugs.js';
import { eventOfStep, type Lesson, lessons } from '../lessons.js';
import {
  fragmentLengthMax,
  fragmentOf,
  linkErrors,
  parseFragment,
  scheduleBytesMax,
} from '../link.js';
import { changesBetween, type PendingChange } from '../pendingChanges.js';
import { leaderAmong, type RecordedMessage, type Recording, type Scenario } from '../recording.js';
import { type Edit, type EditContext, type Mode, type Tool, tools } from '../tools.js';
import type { WorkerResponse } from '../workerProtocol.js';
import { compress, decompress } from './compression.js';
import { initialRange, Player, prefersReducedMotion } from './player.js';
import { SimulatorWorker } from './simulatorWorker.js';

/** One version of the run. It was played up to `seenMs`; an edit before that time forks it. */
interface Fork {
  scenario: Scenario;
  seenMs: number;
  /** The time at which this fork diverged from the run that it was forked from. */
  readonly forkedMs: number;
  /** Whether the user has edited or forked this run. It then stays when another run opens. */
  isKept?: true;
}

interface LessonState {
  readonly lesson: Lesson;
  readonly step: number;
  /** The index of the answer that the user chose, if the step is a question. */
  choice?: number;
}

/** The number of random schedules that one search for a lost write tries. */
const schedulesPerSearch = 1_000;

/** The cursor's initial time, in ms. A leader has been elected by then, and a write is due. */
const initialCursorMs = 720;

const endedNotice = 'The run has ended. Go back in time to change it.';

export function scheduleFileOf({ seed, schedule }: Scenario): string {
  return JSON.stringify({ seed, ...schedule });
}

export class Session {
  player!: Player;
  forks: Fork[] = [];
  fork!: Fork;
  tool: Tool = tools[0]!;
  mode: Mode | undefined;
  /** The server that the user clicked first, while selecting a network link. */
  linkStart: number | undefined;
  notice: string | undefined;
  /** The user's edits that the running simulation includes, and the shown recording lacks. */
  pendingChanges: readonly PendingChange[] = [];
  lesson: LessonState | undefined;
  search: WorkerResponse | undefined;
  /** For each injected bug, the number of schedules that the search has tried. */
  readonly tried = new Map<string | undefined, number>();
  #selected: number | undefined;
  #lastLeader = 0;
  /** The unedited run of the current lesson. */
  #lessonFork: Fork | undefined;
  readonly #recorder = new SimulatorWorker();
  readonly #searcher = new SimulatorWorker();
  readonly #onChange: () => void;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  get recording(): Recording {
    return this.player.recording;
  }

  /** The server whose statechart is shown: the user's choice, or else the leader. */
  get selected(): number {
    const { servers } = this.player;
    this.#lastLeader = leaderAmong(servers) ?? this.#lastLeader;
    const server = this.#selected ?? this.#lastLeader;
    return (servers[server]?.status ?? 'spare') === 'spare' ? 0 : server;
  }

  /** Updates fields that do not affect the simulation, and renders the page again. */
  update(fields: Partial<Pick<Session, 'notice' | 'linkStart' | 'lesson'>> = {}): void {
    Object.assign(this, fields);
    this.#onChange();
  }

  /** Opens the run or lesson that the page's URL names, or else the initial scenario. */
  async openAddress(): Promise<void> {
    const fragment = location.hash.slice(1);
    const lesson = lessons.find(({ id }) => fragment === `lesson=${id}`);
    if (lesson !== undefined) return this.showStep(lesson, 0);
    if (fragment === '') return this.reset();
    try {
      const { schedule, bug, atMs, digest } = parseFragment(fragment);
      await this.#open(await decompress(schedule), bug, atMs);
      if (digest === undefined || digest === this.recording.digest) return;
      this.update({
        notice: 'This run differs from the shared one: the link is of another version.',
      });
    } catch (error) {
      if (this.player === undefined) await this.reset();
      this.update({ notice: `The link cannot be opened: ${(error as Error).message}.` });
    }
  }

  async openFile(file: File): Promise<void> {
    try {
      if (file.size > scheduleBytesMax) throw new RangeError(linkErrors.tooLarge);
      await this.#open(await file.text(), undefined, 0);
      await this.#updateUrl();
    } catch (error) {
      this.update({ notice: `The file cannot be opened: ${(error as Error).message}.` });
    }
  }

  async reset(): Promise<void> {
    await this.#open(scheduleFileOf(initialScenario), undefined, initialCursorMs, 0);
    history.replaceState(null, '', location.href.split('#', 1)[0]);
    if (!prefersReducedMotion()) this.player.play();
  }

  /** Opens the initial scenario, and discards all forks. */
  async startOver(): Promise<void> {
    await this.reset();
    this.forks = [this.fork];
    this.update();
  }

  /** Returns a URL for this run and cursor position, or undefined if it would be too long. */
  async link(): Promise<string | undefined> {
    const { scenario, digest } = this.recording;
    const atMs = Math.ceil(this.player.ms * 16) / 16;
    const schedule = await compress(scheduleFileOf(scenario));
    const fragment = fragmentOf({ digest, atMs, bug: scenario.bug, schedule });
    if (fragment.length > fragmentLengthMax) return undefined;
    return `${location.href.split('#', 1)[0]}#${fragment}`;
  }

  pickTool(tool: Tool, mode = tool.modes[0]): void {
    if (mode?.target === 'none') {
      this.edit((context) => mode.apply(context));
      return;
    }
    [this.tool, this.mode] = [tool, mode];
    if (mode?.target === 'message') this.#pauseAtMessage();
    this.update({ linkStart: undefined });
  }

  clickServer(server: number): void {
    const { mode, linkStart } = this;
    if ((this.player.servers[server]?.status ?? 'spare') === 'spare') return;
    this.#selected = server;
    if (mode?.target === 'server') this.edit((context) => mode.apply(context, server));
    if (mode?.target === 'link') {
      this.linkStart = linkStart === undefined ? server : undefined;
      if (linkStart !== undefined && linkStart !== server) {
        this.edit((context) => mode.apply(context, linkStart, server));
      }
    }
    this.update();
  }

  clickMessage(message: RecordedMessage): void {
    const { mode } = this;
    if (mode?.target === 'message') this.edit((context) => mode.apply(context, message));
  }

  /** Edits the schedule just after the cursor. If that time was already played, forks the run. */
  edit(change: (context: EditContext) => Edit, forks = false): void {
    const { player } = this;
    const at = editTime(player.ms);
    const { servers, activeFaults } = player;
    const oldScenario = this.fork.scenario;
    const { endMs, scenario: recorded } = this.recording;
    // A run that ends before its schedule does was stopped by a failure.
    if (at > endMs && endMs < recorded.schedule.forMs) return this.update({ notice: endedNotice });
    const edited = change({ scenario: oldScenario, at, servers, activeFaults });
    if (typeof edited === 'string') return this.update({ notice: edited });
    if (edited === oldScenario) return;
    const { forMs } = oldScenario.schedule;
    if (at > runMsMax) return this.update({ notice: 'The run has reached its longest duration.' });
    this.fork.isKept = true;
    if (forks || at < this.fork.seenMs || this.lesson !== undefined) this.#addFork(at);
    const addedWindow = edited.schedule.windows[oldScenario.schedule.windows.length];
    this.notice = undefined;
    const scenario = at + 1_000 > forMs ? extendRun(edited) : edited;
    const changes = [...this.pendingChanges, ...changesBetween(oldScenario, edited)];
    void this.#rerun(scenario, at, changes).then((didRun) => {
      if (!didRun) return;
      if (at > this.recording.endMs) return this.update({ notice: endedNotice });
      if (addedWindow === undefined || this.recording.faults.some((it) => it.at === at)) return;
      const notice = 'Skipped: losing the disks of a majority is outside Raft’s fault model.';
      this.update({ notice });
    });
  }

  /** Forks the run at the cursor. The fork omits all later faults. */
  forkHere(): void {
    const { messages } = this.recording;
    this.edit(({ scenario, at }) => withoutLaterFaults(scenario, at, messages), true);
  }

  switchFork(index: number): void {
    this.fork = this.forks[index]!;
    void this.#rerun(this.fork.scenario, this.player.ms);
  }

  /** Reruns the schedule with a known bug injected, or with no bug if `bug` is undefined. */
  setBug(bug: string | undefined): void {
    this.stopSearch();
    this.lesson = undefined;
    void this.#rerun({ ...this.fork.scenario, bug }, this.player.ms);
  }

  async showStep(lesson: Lesson, step: number): Promise<void> {
    const { bug, plusMs = 0, focus } = lesson.steps[step]!;
    const isSameLesson = this.lesson?.lesson === lesson;
    const file = scheduleFileOf(lesson.scenario);
    const fork = isSameLesson ? this.#lessonFork : undefined;
    if (fork === undefined || fork.scenario.bug !== bug) {
      await this.#open(file, bug, isSameLesson ? this.player.ms : 0, 0);
      this.#lessonFork = this.fork;
    } else if (fork !== this.fork) {
      this.player.recording = await this.#record(file, bug);
      this.fork = fork;
      this.player.seek(this.player.ms);
    }
    history.replaceState(null, '', `#lesson=${lesson.id}`);
    const index = eventOfStep(lesson, step, this.recording);
    this.#selected = focus;
    this.lesson = { lesson, step };
    this.player.playTo(this.recording.events[index]!.at + plusMs, plusMs === 0 ? index : -1);
  }

  startSearch(): void {
    const { bug } = this.fork.scenario;
    const first = this.tried.get(bug) ?? 0;
    this.search = { type: 'searching', tried: first };
    this.#searcher.request(
      { type: 'search', bug, first, count: schedulesPerSearch },
      (response) => {
        if ('tried' in response) this.tried.set(bug, response.tried);
        if (response.type === 'found') void this.#showLostWrite(response);
        else this.search = response;
        this.update();
      },
    );
    this.update();
  }

  stopSearch(): void {
    this.#searcher.stop();
    this.search = undefined;
    this.update();
  }

  async #showLostWrite(found: Extract<WorkerResponse, { type: 'found' }>): Promise<void> {
    await this.#open(scheduleFileOf(found.scenario), found.scenario.bug, 0);
    const { violations, endMs } = this.recording;
    this.search = found;
    this.player.zoom(Number.POSITIVE_INFINITY);
    this.player.seek(violations.find(({ law }) => law === lostWriteLaw)?.at ?? endMs);
    await this.#updateUrl();
  }

  /** Pauses so that the user can pick a message. If none is in flight, seeks until one is. */
  #pauseAtMessage(): void {
    const { player } = this;
    player.pause();
    if (player.messagesInFlight.length > 0) return;
    const next = this.recording.messages.find(({ sentAt }) => sentAt > player.ms);
    if (next !== undefined) player.seek(next.sentAt + (next.dueAt - next.sentAt) * 0.4);
  }

  #addFork(forkedMs: number): void {
    this.fork = { scenario: this.fork.scenario, seenMs: forkedMs, forkedMs, isKept: true };
    this.forks.push(this.fork);
  }

  /** Opens a run beside the forks that the user has made. Rejects if its schedule is invalid. */
  async #open(file: string, bug: string | undefined, atMs: number, seenMs?: number): Promise<void> {
    const recording = await this.#record(file, bug);
    this.stopSearch();
    this.fork = { scenario: recording.scenario, seenMs: seenMs ?? recording.endMs, forkedMs: 0 };
    this.forks = [...this.forks.filter(({ isKept }) => isKept), this.fork];
    this.lesson = this.notice = this.linkStart = this.#selected = undefined;
    this.player ??= new Player(recording, () => this.#onCursorMoved());
    this.player.recording = recording;
    this.player.range = initialRange();
    this.player.seek(atMs);
    this.player.pause();
  }

  /** Replaces the current fork's scenario, and runs it. Resolves to whether the run succeeded. */
  async #rerun(
    scenario: Scenario,
    atMs: number,
    changes: readonly PendingChange[] = [],
  ): Promise<boolean> {
    const { fork, player } = this;
    const startMs = player.ms;
    fork.scenario = scenario;
    try {
      player.recording = await this.#record(scheduleFileOf(scenario), scenario.bug, changes);
      return true;
    } catch (error) {
      player.pause();
      this.notice = `The change was not made: ${(error as Error).message}.`;
      return false;
    } finally {
      fork.scenario = player.recording.scenario;
      // Seek to `atMs` only if the user has not moved the cursor in the meantime.
      player.seek(player.ms === startMs ? atMs : player.ms);
      void this.#updateUrl();
    }
  }

  /** Simulates a run. The page shows that, and `changes` as pending, until the run is recorded. */
  async #record(
    file: string,
    bug: string | undefined,
    changes: readonly PendingChange[] = [],
  ): Promise<Recording> {
    this.pendingChanges = changes;
    if (this.player !== undefined) this.player.isWaiting = true;
    this.#onChange();
    try {
      return await this.#recorder.record(file, bug);
    } finally {
      this.pendingChanges = [];
      if (this.player !== undefined) this.player.isWaiting = false;
    }
  }

  async #updateUrl(): Promise<void> {
    const { recording } = this;
    const link = await this.link();
    if (recording !== this.recording) return;
    history.replaceState(null, '', link ?? location.href.split('#', 1)[0]);
  }

  #onCursorMoved(): void {
    const { player, fork } = this;
    fork.seenMs = Math.max(fork.seenMs, player.ms);
    const { forMs } = fork.scenario.schedule;
    const isAtEnd = player.isPlaying && player.ms >= forMs && player.ms >= this.recording.endMs;
    if (isAtEnd && !player.isWaiting && forMs < runMsMax && this.lesson === undefined) {
      void this.#rerun(extendRun(fork.scenario), player.ms);
    }
    this.#onChange();
  }
}
