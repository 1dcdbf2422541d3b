/** A worker's part in one group; see `workerProtocol.ts`. It uses callbacks, for the simulator. */
import type { AnyActorLogic } from 'xstate';
import { floorLevel } from '../../../../actors/capabilities.js';
import type { Cancel } from '../../../../actors/time/clock.js';
import { scheduleRetry } from '../../../../actors/time/retry.js';
import { childLogicsOf, isMachine } from '../../model/packing/childLogic.js';
import { type Activity, parseAddress } from '../../model/state/instance.js';
import type { SystemCommand } from '../../model/systemCommand.js';
import {
  type ClaimChanges,
  type ClaimsQuery,
  type Heartbeat,
  heartbeatMsOf,
  workerLimits,
} from '../../model/workerProtocol.js';
import { type CodeVersions, publicAddressOf } from '../../step/machineVersions.js';
import { ActivityRun, type RunOptions } from './activityRun.js';
import { type CommandPort, executeAt, proposerAt } from './workerPort.js';

/** The connection to a group. A callback gets undefined if its request has failed. */
export interface WorkerPort extends CommandPort {
  /** Does not call `done` after it is cancelled. */
  watch(query: ClaimsQuery, done: (changes: ClaimChanges | undefined) => void): Cancel;
}

export interface GroupWorkerOptions
  extends Pick<RunOptions, 'clock' | 'onAttemptEnded' | 'onActionError' | 'intercept'>,
    Pick<Heartbeat, 'worker' | 'concurrency' | 'leaseMs' | 'charts' | 'texts' | 'startedAtMs'> {
  readonly codeVersions: CodeVersions;
  /** The logic of the activities of all those versions, by their keys. */
  readonly logicByKey: ReadonlyMap<string, AnyActorLogic>;
  readonly port: WorkerPort;
}

interface Attempt {
  readonly address: string;
  readonly logic: AnyActorLogic | undefined;
  activity: Activity;
  /** Undefined while the claim is an offer. */
  run?: ActivityRun;
}

export class GroupWorker {
  readonly #options: GroupWorkerOptions;
  readonly #runOptions: RunOptions;
  readonly #attempts = new Map<number, Attempt>();
  #heartbeat: Heartbeat;
  #revision = 0;
  /** The group's semantics, as far as its claims show them. */
  #semanticsLevel: number = floorLevel;
  #cancelHeartbeat: Cancel | undefined;
  #cancelWatch: Cancel | undefined;
  #onDrained: (() => void) | undefined;
  #isAccepting = false;
  #isStopped = false;

  constructor(options: GroupWorkerOptions) {
    const { worker, concurrency, leaseMs, codeVersions, clock } = options;
    const [machinesVersion, activities] = [
      codeVersions.newest.version,
      activityNamesOf(codeVersions),
    ];
    this.#options = options;
    const keys = [...options.logicByKey.keys()];
    this.#heartbeat = {
      kind: 'heartbeat',
      worker,
      release: machinesVersion,
      activities,
      keys,
      takesOffers: true,
      charts: options.charts,
      texts: options.texts,
      startedAtMs: options.startedAtMs ?? clock.wallMs(),
      concurrency,
      leaseMs,
    };
    this.#runOptions = {
      ...options,
      instanceAt: (address) => publicAddressOf(codeVersions.newest, address),
      getSemanticsLevel: () => this.#semanticsLevel,
      findActivity: (number) => this.#attempts.get(number)?.activity,
      propose: proposerAt(options.port, clock, (number) => this.#attempts.get(number)?.run),
    };
    this.#sendHeartbeats();
  }

  /** The number of slots in use. */
  get attemptCount(): number {
    return this.#attempts.size;
  }

  /** Asks for no more work. Calls `done` once the outcomes of all attempts are in the log. */
  drain(done: () => void): void {
    this.#heartbeat = { ...this.#heartbeat, concurrency: 0 };
    if (this.#attempts.size === 0) return done();
    this.#onDrained = done;
    this.#execute(this.#heartbeat, () => {});
  }

  /** Stops, and gives the remaining claims back, so that they need not wait for the lease. */
  leave(done: () => void): void {
    this.stop();
    this.#execute({ ...this.#heartbeat, hasLeft: true }, () => done());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelHeartbeat?.();
    this.#cancelWatch?.();
    this.#abortAll('this worker stopped');
  }

  #execute(command: SystemCommand, done: Parameters<WorkerPort['execute']>[1]): void {
    executeAt(this.#options.port, command, done);
  }

  #abortAll(reason: string): void {
    for (const { run } of this.#attempts.values()) run?.stop('ACTIVITY_REASSIGNED', reason);
    this.#attempts.clear();
  }

  #sendHeartbeats(): void {
    const knownRevision = this.#revision;
    this.#execute(this.#heartbeat, (result) => {
      if (this.#isStopped) return;
      this.#cancelHeartbeat = this.#options.clock.schedule(heartbeatMsOf(this.#heartbeat), () =>
        this.#sendHeartbeats(),
      );
      if (result?.version === undefined) return;
      // The version falls only if the group was reset or restored, which voids all claims.
      if (this.#cancelWatch !== undefined && result.version >= knownRevision) return;
      this.#cancelWatch?.();
      this.#abortAll('its group was reset');
      this.#revision = result.version;
      this.#semanticsLevel = floorLevel;
      this.#watchClaims();
    });
  }

  #watchClaims(): void {
    const { worker, port, clock } = this.#options;
    const known = [...this.#attempts.values()].map(
      ({ activity: { number, claim } }) => [number, claim!.token, claim!.reports ?? 0] as const,
    );
    this.#cancelWatch = port.watch(
      { claimsOf: worker, after: this.#revision, known },
      (changes) => {
        if (changes === undefined) {
          this.#cancelWatch = scheduleRetry(clock, 'proposal', () => this.#watchClaims());
          return;
        }
        this.#apply(changes);
        this.#watchClaims();
        const onDrained = this.#onDrained;
        if (onDrained === undefined || this.#attempts.size > 0) return;
        this.#onDrained = undefined;
        onDrained();
      },
    );
  }

  #apply({
    version: revision,
    release: machinesVersion,
    rules: level = 0,
    changed,
    ended,
    codes,
  }: ClaimChanges): void {
    const abort = (number: number): void => {
      this.#attempts.get(number)?.run?.stop(codes?.[number] ?? 'ACTIVITY_REASSIGNED');
      this.#attempts.delete(number);
    };
    this.#revision = revision;
    for (const number of ended) abort(number);
    for (const { address, activity } of changed) {
      const known = this.#attempts.get(activity.number);
      if (known?.activity.claim!.token === activity.claim!.token) {
        known.activity = activity;
        continue;
      }
      abort(activity.number);
      this.#semanticsLevel = Math.max(this.#semanticsLevel, level);
      const attempt = {
        address,
        activity,
        logic: this.#logicOf(address, activity, machinesVersion),
      };
      this.#attempts.set(activity.number, attempt);
      if (!activity.claim!.isOffer) this.#run(attempt, activity);
    }
    this.#acceptOffers();
  }

  #run(attempt: Attempt, activity: Activity): void {
    const { address, logic } = attempt;
    attempt.run = new ActivityRun(this.#runOptions, { instance: { address }, activity }, logic);
  }

  /** Accepts offers in batches, with one command in flight at a time. */
  #acceptOffers(): void {
    if (this.#isAccepting) return;
    const offers = [...this.#attempts.values()]
      .filter(({ run }) => run === undefined)
      .slice(0, workerLimits.assignmentsMax);
    if (offers.length === 0) return;
    const claims = offers.map(({ activity: { number, claim } }) => ({
      number,
      token: claim!.token,
    }));
    const next = (): void => {
      this.#isAccepting = false;
      this.#acceptOffers();
    };
    this.#isAccepting = true;
    this.#execute({ kind: 'begin', claims }, (result) => {
      const begun = new Set(result?.begun);
      for (const offer of offers) {
        const { activity } = offer;
        if (begun.has(activity.number) && this.#attempts.get(activity.number) === offer)
          this.#run(offer, { ...activity, attempt: activity.attempt! + 1 });
      }
      if (begun.size > 0 || this.#isStopped) next();
      else scheduleRetry(this.#options.clock, 'proposal', next);
    });
  }

  /** Below feature level 7, a claim has no key. */
  #logicOf(
    address: string,
    { claim, source }: Activity,
    version: number,
  ): AnyActorLogic | undefined {
    const { codeVersions, logicByKey } = this.#options;
    if (claim!.key !== undefined) return logicByKey.get(claim!.key);
    return [codeVersions.codeFor(version), ...codeVersions.all()]
      .map(({ machines }) => machines.get(parseAddress(address).machine)?.activityLogic(source))
      .find(Boolean);
  }
}

function activityNamesOf(codeVersions: CodeVersions): Heartbeat['activities'] {
  const byMachine = new Map<string, readonly string[]>();
  for (const [machine, { chart }] of codeVersions.all().flatMap(({ machines }) => [...machines])) {
    const names = new Set(byMachine.get(machine));
    const logics = new Set<AnyActorLogic | undefined>([chart.original]);
    for (const parent of logics) {
      for (const [name, logic] of isMachine(parent) ? childLogicsOf(parent) : []) {
        if (isMachine(logic)) logics.add(logic);
        else names.add(name);
      }
    }
    byMachine.set(machine, [...names]);
  }
  return Object.fromEntries(byMachine);
}
