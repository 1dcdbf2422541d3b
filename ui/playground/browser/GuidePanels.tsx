/** What guides the user: the welcome, the current lesson, and the challenge. */
import type { JSX } from 'preact';
import { knownBugs, lostWriteLaw } from '../knownBugs.js';
import { lessons } from '../lessons.js';
import { leaderAmong } from '../recording.js';
import { killServer } from '../tools.js';
import type { Session } from './session.js';
import { seconds } from './TimePanel.js';

interface Props {
  readonly session: Session;
}

export function killLeader(session: Session): void {
  session.edit((moment) => {
    const leader = leaderAmong(moment.servers);
    return leader === undefined
      ? 'There is no leader at the moment.'
      : killServer(moment, leader, 'kill');
  });
}

export function WelcomePanel({ session }: Props): JSX.Element {
  return (
    <section class="guide" aria-label="Welcome">
      <p class="title">This is the code that ships. Try to break it.</p>
      <p>Real Raft servers run in this page, on a simulated network, clock and disks.</p>
      <div class="row">
        <button
          type="button"
          class="primary"
          disabled={leaderAmong(session.player.servers) === undefined}
          onClick={() => killLeader(session)}
        >
          Kill the leader
        </button>
        <button type="button" onClick={() => void session.showStep(lessons[0]!, 0)}>
          Take a lesson
        </button>
      </div>
    </section>
  );
}

export function LessonPanel({ session }: Props): JSX.Element {
  const { lesson, step, choice } = session.lesson!;
  const { title, say, ask } = lesson.steps[step]!;
  const isAsking = ask !== undefined && choice === undefined;
  const nextLesson = lessons[lessons.indexOf(lesson) + 1];
  const isLast = step === lesson.steps.length - 1;
  const next = () => {
    if (!isLast) return session.showStep(lesson, step + 1);
    return nextLesson ? session.showStep(nextLesson, 0) : session.reset();
  };
  return (
    <section class="guide lesson" aria-label="Lesson">
      <h2>
        Step {step + 1} of {lesson.steps.length} <span>{lesson.source}</span>
      </h2>
      <div class="text" aria-live="polite">
        <p class="title">{title}</p>
        {isAsking ? (
          <div class="row" role="group" aria-label="Answers">
            {ask.choices.map((text, n) => (
              <button
                type="button"
                onClick={() => session.update({ lesson: { lesson, step, choice: n } })}
              >
                {text}
              </button>
            ))}
          </div>
        ) : (
          <p>
            {ask && <b>{choice === ask.answer ? 'Right. ' : 'Not quite. '}</b>}
            {say}
          </p>
        )}
      </div>
      <div class="row">
        <button
          type="button"
          disabled={step === 0}
          onClick={() => void session.showStep(lesson, step - 1)}
        >
          Back
        </button>
        <button type="button" class="primary" onClick={() => void next()}>
          {isLast ? (nextLesson ? 'Next lesson' : 'Play freely') : 'Next'}
        </button>
        <div class="progress" aria-hidden="true">
          {lesson.steps.map((_, n) => (
            <i class={n <= step ? 'done' : ''} />
          ))}
        </div>
      </div>
    </section>
  );
}

function searchText(session: Session): string {
  const { search, recording } = session;
  const { bug } = recording.scenario;
  const tried = (session.tried.get(bug) ?? 0).toLocaleString('en');
  switch (search?.type) {
    case 'searching':
      return `Searching: ${tried} schedules tried.`;
    case 'shrinking':
      return `Schedule ${tried} loses a write. Shrinking it…`;
    case 'found':
      return (
        `Found at try ${tried}, and shrunk from ${search.partsBefore} faults and requests ` +
        `to ${search.scenario.schedule.windows.length + search.scenario.schedule.load.length}.`
      );
    case 'failed':
      return `The search failed: ${search.reason}.`;
    default:
      if (session.tried.has(bug)) return `The search has tried ${tried} schedules.`;
      return '';
  }
}

export function ChallengePanel({ session }: Props): JSX.Element {
  const { recording, player, search } = session;
  const bug = knownBugs.find(({ id }) => id === recording.scenario.bug);
  const loss = recording.violations.find(({ law }) => law === lostWriteLaw);
  const isSearching = search?.type === 'searching' || search?.type === 'shrinking';
  const advice = bug
    ? (bug.hint ?? 'This bug only makes reads stale.')
    : 'The real code will not let you. Switch on a known bug, and it can be done.';
  return (
    <section class="challenge" aria-label="Challenge">
      <h2>Challenge</h2>
      {loss && loss.at <= player.ms ? (
        <p role="status">
          <b class="bad">
            {recording.isWithinModel ? 'Write lost' : 'Outside Raft’s model, so it does not count'}
          </b>{' '}
          at {seconds(loss.at)}: {loss.detail}.
        </p>
      ) : (
        <p>
          Lose an acknowledged write. <span class="muted">{advice}</span>
        </p>
      )}
      <div class="row">
        <select
          aria-label="Known bug"
          value={bug?.id ?? ''}
          onChange={({ currentTarget }) => session.setBug(currentTarget.value || undefined)}
        >
          <option value="">Bug: none</option>
          {knownBugs.map(({ id, name }) => (
            <option value={id}>Bug: {name}</option>
          ))}
        </select>
        <button
          type="button"
          onClick={() => (isSearching ? session.stopSearch() : session.startSearch())}
        >
          {isSearching ? 'Stop' : 'Search'}
        </button>
      </div>
      <p class="muted" aria-live={search?.type === 'searching' ? 'off' : 'polite'}>
        {searchText(session)}
      </p>
    </section>
  );
}
