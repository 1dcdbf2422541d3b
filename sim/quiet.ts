/**
 * The end of a run: nothing goes wrong any more than does already, and the servers are left alone.
 * What laws call progress shows then.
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

/** So often somebody tries whether a leader commits, once a cluster is left alone. */
const probeMs = 20;

/** As many entries may wait to be committed while somebody tries. */
const waitingMax = 8;

/** No client waits longer than this for an answer, virtual ms. */
const patienceMs = 2_000;

/** A run, as far as this is concerned. */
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
  /** Does something to this run, and to each that repeats it. */
  intervene(apply: (run: Quiet<C, R>) => void): void;
}

/**
 * Lets no more faults begin, waits for the end of those that end, and leaves the servers alone
 * until a new entry is committed, for `quietMs` at most, until a change of members is over, until
 * all clients know what became of their requests, and until they have stopped. Nothing is owed
 * where no majority is left that hears each other.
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
  // A change may have begun meanwhile that somebody asked for before, to members that are lost.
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
 * Lets somebody ask for an entry again and again, until that is so, or for so long. Nobody asks
 * while many entries wait: slow disks would have ever more to write, and be blamed for it.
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

/** Whether whoever leads still needs two majorities. */
function isJoint(hosts: readonly Host<any, any>[]): boolean {
  const context = leaderOf(hosts)?.actor?.snapshot?.context;
  return context !== undefined && changeState(context.configuration) === 'joint';
}
