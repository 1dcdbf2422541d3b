/** Captures a consistent cut: a frozen view of each group's state, all as of the same instant. */
import { jsonCodec } from '../../../../actors/applying/stateMachine.js';
import type { FrozenView } from '../../../../actors/routing/backupRequests.js';
import { BackupError } from './backupFormat.js';
import { type GroupLink, gather, type StepResult } from './groupLink.js';

type OnCut = (views: readonly FrozenView[] | BackupError) => void;

/** How long a server may take to apply the entries that its leader has, in ms. */
const catchUpMs = 5_000;

/** Tries once to freeze all groups at the same instant, pausing requests for at most `pauseMs`. */
export function captureCut(links: readonly GroupLink[], pauseMs: number, done: OnCut): void {
  // A single group needs only a linearizable read. With several groups, this first request instead
  // checks that all of them respond before any is paused.
  const type = links.length === 1 ? 'freeze' : 'catchUp';
  gather<GroupLink, StepResult>(
    links,
    (link, onResult) =>
      link.sendBoth({ type: 'resume' }, (index) => ({ type, index, ms: catchUpMs }), onResult),
    (results) => {
      if (results instanceof BackupError) done(results);
      else if (type === 'freeze') done(results.map(viewOf));
      else freezeAll(links, pauseMs, done);
    },
  );
}

function freezeAll(links: readonly GroupLink[], ms: number, done: OnCut): void {
  gather<GroupLink, StepResult>(
    links,
    (link, onView) =>
      link.sendBoth({ type: 'pause', ms }, (index) => ({ type: 'freeze', index, ms }), onView),
    (views) => validate(links, views, done),
  );
}

/** Resumes the paused groups, and checks that none has committed an entry since it was frozen. */
function validate(
  links: readonly GroupLink[],
  views: readonly StepResult[] | BackupError,
  done: OnCut,
): void {
  gather<GroupLink, StepResult>(
    links,
    (link, onResumed) => link.send({ type: 'resume' }, onResumed),
    (logEnds) => {
      if (views instanceof BackupError) return done(views);
      if (logEnds instanceof BackupError) return done(logEnds);
      const changedGroup = links.find((_, group) => logEnds[group]!.index !== views[group]!.index);
      if (changedGroup === undefined) return done(views.map(viewOf));
      const reason = `group ${changedGroup.name} changed before all groups were captured`;
      done(new BackupError('BACKUP_INTERRUPTED', reason));
    },
  );
}

function viewOf({ bytes }: StepResult): FrozenView {
  return jsonCodec.decode(bytes) as FrozenView;
}
