/**
 * The playground: the production servers run in the simulator, in a browser, under the user's hand.
 *
 * The schedule is the only input. A tool edits the schedule just after the cursor, and a worker
 * runs the whole schedule again from time 0. Random draws are keyed by purpose (`sim/random.ts`),
 * so the events before the edit repeat exactly. The page never simulates: it moves a cursor over
 * the worker's recording, in which every event holds the state of all servers.
 *
 * Parts:
 * - `../recordScenario.ts` produces a recording (`../recording.ts`); `../stepText.ts` and
 *   `../faultText.ts` describe its events.
 * - `../tools.ts` and `../edits.ts` change schedules. `../lessons.ts` and `../knownBugs.ts` are
 *   data. `../pendingChanges.ts` describes an edit while the worker simulates it.
 * - `../link.ts` is the format of links.
 * - `properties/search/playground` is the worker. It adds the invariants, mutants and search.
 * - `session.ts` holds the page's state, and `player.ts` its cursor. The components only read them.
 * - `ui/components` has the drawings that all pages share.
 * - `tools/bundling/playgroundPage.ts` bundles page and worker into one HTML file.
 *
 * Invariants:
 * - Recording does not affect a run: its digest equals that of `raftchart replay`.
 * - Every schedule passes the validation of `raftchart replay` before it runs.
 * - Text from a link is only ever shown as text, and the page makes no request.
 *
 * Limits: one Raft group of up to seven servers, 120 virtual seconds and 50,000 events.
 */
import { render } from 'preact';
import { followSystemTheme } from '../../components/theme.js';
import { App, phoneWidth } from './App.js';
import { Session } from './session.js';

let isRenderDue = false;

/** Renders once, however many changes the current task makes. */
function scheduleRender(): void {
  if (isRenderDue) return;
  isRenderDue = true;
  queueMicrotask(() => {
    isRenderDue = false;
    if (session.player === undefined) return;
    document.getElementById('loading')?.remove();
    render(<App session={session} />, document.getElementById('app')!);
  });
}

const session = new Session(scheduleRender);
followSystemTheme();
phoneWidth.addEventListener('change', scheduleRender);
addEventListener('hashchange', () => void session.openAddress());
void session.openAddress();
