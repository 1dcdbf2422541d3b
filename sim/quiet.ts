/**
 * The quiet period at the end of a run: no new faults begin, and the liveness properties are
 * checked.
 */
import { changeState } from '../machines/change.js';
import type { ServerContext } from '../machines/context.js';
import { proposal } from '../machines/entry.js';
import type { Clients } from './clients/clients.js';
import { hasCore } from './core.js';
import type { Misfortunes } from './faults/faultScheduler.js';
import type { Host } from './host.js';
import type { Members } from './members.js';
import type { Weather } from './network/activeFaults.js';
import type { Observer } from './observer.js';
import { leaderOf } from './simulatedServer.js';

/** Interval between the proposals that probe for progress, in ms. */
const probeMs = 20;

/** A server is not probed while it has this many uncommitted entries. */
const waitingMax = 8;

/** Upper bound of every client timeout, in virtual ms. */
const patienceMs = 2_000;

/** The parts of a simulation that the quiet period uses. */
export interface Quiet<C, R> {
  readonly nowMs: number;
  readonly isBroken: boolean;
  readonly hosts: readonly Host<C, R>[];
  readonly members: Members;
  readonly weather: Weather;
  readonly observer: Observer;
  readonly clients: Clients<C, R>;
  readonly misfortunes: Misfortunes<C, R>;
  runUntil(ms: number): void;
  /** Applies a change to this run, and records it so that forks replay it. */
  intervene(apply: (run: Quiet<C, R>) => void): void;
}

/**
 * Stops new faults, lets those that end within `quietMs` heal, and then checks in turn that a new
 * entry is committed, that any membership change completes (`quietMs` for each), that all client
 * operations settle, and that the clients can stop. Checks nothing unless a connected quorum is
 * left.
 */
export function leaveAlone<C, R>(run: Quiet<C, R>, quietMs: number): void {
  const { hosts, members, weather, observer, clients } = run;
  const lastMs = run.nowMs + quietMs;
  let healedMs = run.nowMs;
  run.intervene(({ misfortunes }) => {
    healedMs = Math.max(healedMs, misfortunes.stop(lastMs));
  });
  run.runUntil(healedMs);
  const fit = hosts.filter(({ isFit }) => isFit);
  const canAgree = () => hasCore(fit, weather, members.halvesOf(fit));
  if (run.isBroken || !canAgree()) return;
  const fromMs = run.nowMs;
  const before = highestCommit(hosts);
  const hasProgress = () => highestCommit(hosts) > before;
  waitFor(run, quietMs, hasProgress);
  if (run.isBroken) return;
  observer.leftAlone(hasProgress() ? run.nowMs - fromMs : undefined);
  if (run.isBroken) return;
  waitFor(run, quietMs, () => !isJoint(hosts));
  // A change requested earlier may have started meanwhile and added unreachable members.
  if (!canAgree()) return;
  observer.changesOver(!isJoint(hosts));
  letClientsSettle(run);
  if (clients.unsettled.length === 0) {
    run.intervene((one) => one.clients.stop());
    letClientsSettle(run);
  }
  if (!run.isBroken) observer.stillWaiting(clients.unsettled);
}

/**
 * Proposes entries until `isDone` returns true or `maxMs` has passed. Servers with a backlog are
 * skipped: a slow disk would otherwise fall ever further behind and fail the check.
 */
function waitFor<C, R>(run: Quiet<C, R>, maxMs: number, isSo: () => boolean): void {
  const fromMs = run.nowMs;
  for (let ms = 0; ms < maxMs && !isSo() && !run.isBroken; ms += probeMs) {
    run.intervene(({ hosts }) => {
      for (const { actor } of hosts) {
        if (uncommitted(actor?.snapshot?.context) < waitingMax) {
          actor?.propose(proposal('tick'), () => {});
        }
      }
    });
    run.runUntil(fromMs + ms + probeMs);
  }
}

function letClientsSettle<C, R>(run: Quiet<C, R>): void {
  const patientUntilMs = run.nowMs + patienceMs;
  while (run.clients.unsettled.length > 0 && run.nowMs < patientUntilMs && !run.isBroken) {
    run.runUntil(run.nowMs + probeMs);
  }
}

const uncommitted = (context: ServerContext | undefined): number =>
  context === undefined ? 0 : context.log.lastIndex - context.commitIndex;

function highestCommit(hosts: readonly Host<any, any>[]): number {
  return Math.max(...hosts.map(({ actor }) => actor?.snapshot?.context.commitIndex ?? 0));
}

/** Whether the leader's configuration is joint. */
function isJoint(hosts: readonly Host<any, any>[]): boolean {
  const context = leaderOf(hosts)?.actor?.snapshot?.context;
  return context !== undefined && changeState(context.configuration) === 'joint';
}
