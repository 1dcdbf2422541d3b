/**
 * The bookkeeping of a log entry: a deterministic function of the store, the entry and the results
 * of its steps. It does not know where those results come from (`StepRunner`).
 *
 * This class passes each command to its part: `clientEvents.ts`, `messageDelivery.ts`,
 * `activityCommands.ts`, `repairs.ts` or `timers.ts`. They take steps through `instanceSteps.ts`,
 * whose results `instanceWriter.ts` stores. All of them have the newest semantics only. The
 * subclasses in `../legacy` override them for the entries of earlier releases.
 */
import { type AppliedEntry, CannotApply } from '../../../../actors/applying/stateMachine.js';
import { supports } from '../../../../actors/capabilities.js';
import { limits } from '../../model/limits.js';
import { floorAt } from '../../model/logTimeFloor.js';
import { withBareTags, withBuffers } from '../../model/packing/tagPaths.js';
import { Rejection } from '../../model/rejection.js';
import { encodeRejection } from '../../model/rejectionCodec.js';
import { newestSemantics, type StoredVersions, versionsOf } from '../../model/semanticsVersions.js';
import { Feeds } from '../../model/state/feeds.js';
import { addressOf } from '../../model/state/instance.js';
import type { InstanceCommand, RequestOptions } from '../../model/state/instanceCommand.js';
import { watermarksOf } from '../../model/state/outbox.js';
import {
  type Decision,
  isDecision,
  parseSystemCommand,
  type SystemCommand,
} from '../../model/systemCommand.js';
import { parseCursor } from '../../reads/feeds/feedCursor.js';
import type { MachineCode } from '../../step/machineCode.js';
import type { ActivityCommands } from './activityCommands.js';
import type { Repairs, RepairsParts } from './repairs.js';

export interface EntriesParts extends RepairsParts {
  readonly activities: ActivityCommands;
  readonly repairs: Repairs;
}

/** The code and the bookkeeping of one version of the semantics. */
export interface Implementation {
  readonly code: MachineCode;
  readonly entries: Entries;
}

export class Entries {
  readonly parts: EntriesParts;

  constructor(parts: EntriesParts) {
    this.parts = parts;
  }

  /** Applies a command, and returns its result. */
  apply(stored: unknown, entry: AppliedEntry): object {
    const { context, events, messages } = this.parts;
    const { index, at } = entry;
    const request = this.decode(stored);
    this.begin();
    try {
      const command = this.parse(request);
      if (command === undefined || !isDecision(command)) this.#raiseTokens(at, index);
      if (command === undefined)
        return events.replyOf(events.send(request as InstanceCommand, index, at), index);
      if (command.kind === 'send') return events.withBatchHint(events.sendAll(command, index, at));
      if (command.kind === 'batch') return events.sendBatch(command, index, at, messages);
      if (!isDecision(command)) return { index, ...this.#applySystemCommand(command, entry) };
      return { index };
    } catch (thrown) {
      if (thrown instanceof CannotApply || !this.returnsRejection(request)) throw thrown;
      return encodeRejection(thrown);
    } finally {
      const ownWork = messages.finishCall(request);
      context.store.work += ownWork;
      this.#finish();
      context.workSinceTick += context.store.work;
    }
  }

  /** Applies an entry that has no command. */
  tick(logTimeMs: number, index: number): void {
    const { context, timers, upgrader } = this.parts;
    context.workSinceTick = 0;
    this.begin();
    this.#raiseTokens(logTimeMs, index);
    timers.fireDue(logTimeMs, limits.firedPerTickMax);
    upgrader.sweep();
    this.#finish();
  }

  protected decode(stored: unknown): unknown {
    return withBareTags(withBuffers(stored));
  }

  /** Returns undefined for a single event. Throws for a command that is not valid. */
  protected parse(request: unknown): SystemCommand | undefined {
    return parseSystemCommand(request);
  }

  /** Whether a command may deliver only its first messages. */
  protected isDivisible(command: { readonly isDivisible?: boolean }): boolean {
    return command.isDivisible === true;
  }

  /** The version rises without a feed too, because a speculation does not know the feeds. */
  protected countErasure(): void {
    this.parts.context.store.reserveRevision();
  }

  protected returnsRejection(request: unknown): boolean {
    return (request as RequestOptions | null | undefined)?.why === true;
  }

  protected begin(): void {
    const { context, steps, messages } = this.parts;
    context.isInEntry = true;
    context.isFromTimer = false;
    context.store.work = 0;
    context.store.workMax = limits.workPerEntryMax;
    steps.setCause(undefined);
    messages.beginEntry();
  }

  protected adoptSemantics(level: number): void {
    const { store } = this.parts.context;
    if (level > newestSemantics) {
      const supported = `this release supports up to ${newestSemantics}`;
      const reason = `the log uses rules ${level}, and ${supported}`;
      const remedy = 'start it with a newer release of raftchart';
      throw new CannotApply('RAFT_VERSION', `${reason}: ${remedy}`);
    }
    store.semanticsLevel = Math.max(level, store.semanticsLevel);
  }

  /** Keeps the token of a claim in this entry at or above the floor of its time. */
  #raiseTokens(logTimeMs: number, index: number): void {
    const { store } = this.parts.context;
    if (supports(store.semanticsLevel, 'timedTokens'))
      store.tokenOffset = Math.max(store.tokenOffset, floorAt(logTimeMs) - index);
  }

  #finish(): void {
    this.parts.messages.finishEntry();
    this.parts.context.isInEntry = false;
  }

  /** Returns the fields of the command's result other than `index`. */
  #applySystemCommand(
    command: Exclude<SystemCommand, Decision | { readonly kind: 'send' | 'batch' }>,
    entry: AppliedEntry,
  ): object | void {
    const { context, timers, activities, messages, repairs } = this.parts;
    const { store, observer } = context;
    timers.fireDue(entry.at, limits.firedPerCommandMax);
    // The command has a budget of its own, so that expensive timers cannot starve it.
    store.work = 0;
    switch (command.kind) {
      case 'claim':
        return activities.claim(command, entry);
      case 'assign':
        return activities.assign(command, entry);
      case 'begin':
        return activities.begin(command, entry);
      case 'expireRates':
        return store.rates.expire(command.buckets, entry.at);
      case 'heartbeat':
        observer?.onHeartbeat(command);
        return { version: store.revision };
      case 'stable':
        return activities.markStable(command);
      case 'report':
        return activities.report(command);
      case 'relay':
        return activities.relay(command, entry.index);
      case 'settle':
        observer?.onOutcome(command);
        return activities.settle(command);
      case 'settleAll':
        for (const outcome of command.outcomes) observer?.onOutcome(outcome);
        return activities.settleAll(command.outcomes);
      case 'deliver':
      case 'deliverExtended':
      case 'deliverAsks': {
        store.machinesVersion ||= context.catalog(command.release ?? 1).version;
        const received = messages.accept(command.messages, command);
        if (received.length === command.messages.length) return undefined;
        if (command.kind !== 'deliver' || (this.isDivisible(command) && received.length > 0))
          return { received: watermarksOf(received) };
        // The sending group then resends them all, and those that were applied are skipped.
        throw new Rejection('overloaded', 'some messages must wait for a later entry; try again');
      }
      case 'linkWait':
        return observer?.onLinkWait(command);
      case 'delivered':
        return messages.confirm(command.watermarks);
      case 'catchUp':
        return command.key === undefined ? undefined : repairs.continueRepair(command);
      case 'keepsMessages':
        return undefined;
      case 'feeds': {
        const { index, term, at: stampMs } = entry;
        return Feeds.configure(store, command.settings, { index, term, stampMs });
      }
      case 'feedProgress': {
        // Every server parses the cursor, so that all of them reject a damaged one.
        const positions = parseCursor(command.cursor);
        const { of: machine, reader = entry.index, isHeartbeat = false } = command;
        return observer?.onFeedProgress({ machine, reader, positions, isHeartbeat });
      }
      case 'trimFeed':
        return store.feeds?.byMachine.get(command.of)?.trim(store.serves, command.until);
      case 'flush':
        return messages.flush();
      case 'expireIds':
        return store.receipts.expire(command, entry.at, store.serves);
      case 'removeFinished':
        return timers.removeFinished(command.addresses);
      case 'restored':
        return this.#continueAfterRestore(command.tag, entry.at);
      case 'erase': {
        const address = addressOf(command.machine, command.key);
        if (store.get(address)) return { exists: true };
        this.parts.deadLetters.drop(address, 'discarded');
        this.countErasure();
        store.feeds?.onErasure(address);
        return store.receipts.erase(address) ? undefined : { isPartial: true };
      }
      case 'purge':
        if (command.resultsUntil !== undefined) entry.purge?.(entry.index, command.resultsUntil);
        return undefined;
      case 'check':
        return observer?.onDigest(command, entry);
      case 'upgrade':
        return this.#upgrade(versionsOf(command), command.since);
      case 'repair':
        return repairs.applyRepair(command, entry.index);
      default:
        return repairs.applyCall(command, entry.index);
    }
  }

  /** Skips the versions that the original cluster may have issued, and wakes all watchers. */
  #continueAfterRestore(tag: string, logTimeMs: number): void {
    const { context } = this.parts;
    const { store } = context;
    if (store.lastRestore?.tag === tag) return;
    const revision = Math.max(store.revision + 1, floorAt(logTimeMs));
    store.raiseCounters({ version: revision, lastNumber: 0 });
    store.lastRestore = { tag, version: revision };
    if (!store.isSpeculative)
      context.watchers.notifyAll(revision, (address) => ({
        ...context.updateOf(address),
        version: revision,
      }));
  }

  /** The command names either the semantics or a version of the machines. */
  #upgrade({ release: version, rules: level }: StoredVersions, since: number | undefined): void {
    if (level > 1) return this.adoptSemantics(level);
    const { context, upgrader } = this.parts;
    const { store } = context;
    if (version < store.machinesVersion) {
      const state = `the log is at version ${store.machinesVersion} of the machines`;
      throw new Rejection('invalid', `${state}: it cannot go back to ${version}`);
    }
    const isNewer = version > store.machinesVersion;
    if (isNewer) upgrader.begin(version, since);
    // A server that needs the code of this version stops here if it lacks it.
    context.versionCode();
    // Watchers may lack the code of the version that produced the buffered changes.
    if (isNewer) context.watchers.recent.reset(store.revision);
    upgrader.sweep();
  }
}
