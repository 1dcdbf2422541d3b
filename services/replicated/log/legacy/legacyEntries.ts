/**
 * The entries of earlier releases, which `model/semanticsVersions.ts` describes. This folder serves
 * a replay of an older log, and at the floor a cluster with servers of the previous release.
 *
 * Each override reads the log's rules when it is called, because the entry that adopts newer rules
 * ends under them. Old logs must replay with the same result, so no behaviour here may change.
 */

import type { AppliedEntry } from '../../../../actors/applying/stateMachine.js';
import { type Capability, supports } from '../../../../actors/capabilities.js';
import { limits } from '../../model/limits.js';
import { currentEncoding, type Encoding, setEncoding } from '../../model/packing/pack.js';
import { withBuffers, withoutBuffers } from '../../model/packing/tagPaths.js';
import { storedKindOf } from '../../model/state/commandCodec.js';
import { earlierReleaseReason, invalidStartReason } from '../../model/state/instanceCommand.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { invalidCommandError, type SystemCommand } from '../../model/systemCommand.js';
import { Entries } from '../applying/entries.js';
import type { EntryContext } from '../applying/entryContext.js';
import { createParts } from '../applying/semantics.js';
import type { DigestChecks } from './divergenceDetection.js';
import { legacySemantics } from './legacySemantics.js';

/** The commands that an earlier release rejects before it fires any timer. */
const capabilityByKind: Partial<Record<SystemCommand['kind'], Capability>> = {
  send: 'actorSystems',
  batch: 'actorSystems',
  repair: 'actorRepairs',
  results: 'loggedResults',
  slowSteps: 'loggedResults',
  settleAll: 'loggedResults',
  assign: 'loggedResults',
  heartbeat: 'loggedResults',
  expireIds: 'packedIds',
  erase: 'erasure',
  purge: 'erasure',
  deliverExtended: 'instanceLinks',
  linkWait: 'instanceLinks',
  deliverAsks: 'asks',
};

/**
 * Whether a server of an earlier release may await a seal for a command that it does not know. The
 * leader must then seal and reject that command, even if it belongs to another group.
 */
export function isSealedAsUnknown(
  { semanticsLevel, isBounded }: InstanceStore,
  command: unknown,
): boolean {
  if (supports(semanticsLevel, 'asks') || !isBounded) return false;
  const capability = capabilityByKind[storedKindOf(command) as SystemCommand['kind']];
  return capability !== undefined && !supports(semanticsLevel, capability);
}

/** Returns what a command of feature level 8 or later needs. */
function capabilityOf(command: SystemCommand): Capability {
  const name = command.kind === 'repair' ? command.operation : command.kind;
  if (name === 'expireRates') return 'rateLimits';
  if (name === 'redeliver' || name === 'discard' || name === 'keepsMessages') return 'keptMessages';
  if (name === 'removeFinished' || name === 'discardUntil') return 'safeCalls';
  if (name === 'restored') return 'restoredVersions';
  if (name === 'deliverAsks') return 'asks';
  if (name === 'feeds') return 'feeds';
  if (name === 'feedProgress' || name === 'trimFeed') return 'feedReaders';
  return name === 'catchUp' ? 'inboxes' : 'basics';
}

/** The entries of feature level 9 and below. */
export class Level9Entries extends Entries {
  /** An earlier release does not know a later command, and all servers must get the same result. */
  protected override parse(request: unknown): SystemCommand | undefined {
    const command = super.parse(request);
    if (command === undefined) return undefined;
    if (command.kind === 'send') this.parts.events.assertSupported(command);
    if (!this.supports(capabilityOf(command))) throw invalidCommandError(request);
    return command;
  }

  protected override isDivisible(command: { readonly isDivisible?: boolean }): boolean {
    return this.supports('turns') && super.isDivisible(command);
  }

  protected override countErasure(): void {
    if (this.supports('feeds')) super.countErasure();
  }

  protected supports(capability: Capability): boolean {
    return supports(this.parts.context.store.semanticsLevel, capability);
  }
}

/** The entries below feature level 7. */
export class LegacyEntries extends Level9Entries {
  readonly #digests: DigestChecks | undefined;

  constructor(context: EntryContext, digests: DigestChecks | undefined) {
    super(createParts(legacySemantics, context));
    this.#digests = digests;
  }

  override apply(stored: unknown, entry: AppliedEntry): object {
    try {
      return super.apply(stored, entry);
    } finally {
      setEncoding(currentEncoding);
      this.#digests?.onCommand(entry.index);
    }
  }

  override tick(logTimeMs: number, index: number): void {
    try {
      super.tick(logTimeMs, index);
    } finally {
      setEncoding(currentEncoding);
    }
  }

  protected override decode(stored: unknown): unknown {
    return this.supports('exactClasses') ? withBuffers(stored) : stored;
  }

  protected override parse(request: unknown): SystemCommand | undefined {
    const command = super.parse(request);
    if (command && 'start' in command && command.start === false)
      throw new Error(invalidStartReason);
    if (!command || this.supports(capabilityByKind[command.kind] ?? 'basics')) return command;
    if (command.kind !== 'repair') throw new Error(`${command.kind}: ${earlierReleaseReason}`);
    throw new Error(`${command.operation}: ${earlierReleaseReason}, or is down`);
  }

  protected override returnsRejection(): boolean {
    return false;
  }

  protected override begin(): void {
    super.begin();
    setEncoding(legacyEncodingOf(this.parts.context.store.semanticsLevel));
    const { store } = this.parts.context;
    if (!store.isBounded) store.workMax = Number.POSITIVE_INFINITY;
  }

  protected override adoptSemantics(semanticsLevel: number): void {
    const { store } = this.parts.context;
    const wasBounded = store.isBounded;
    super.adoptSemantics(semanticsLevel);
    if (wasBounded || !store.isBounded) return;
    store.workMax = limits.workPerEntryMax;
    if (store.revision > 0) this.#digests?.requireDigest();
  }
}

/**
 * Below level 7, an object without a prototype becomes an ordinary one. A step that every server
 * runs must also keep its errors, which give the whole length of a value.
 */
const withPrototypes: Encoding = {
  ...currentEncoding,
  isBare: () => false,
  toBare: (it) => it,
  hasBudgets: false,
};

/** Below level 5, a subclass such as `Buffer` also becomes its built-in base class. */
const withBaseClasses: Encoding = {
  ...withPrototypes,
  isArray: Array.isArray,
  isOfClass: <T>(value: object, type: new () => T): value is T & object => value instanceof type,
  bufferTag: undefined,
  adapt: withoutBuffers,
};

/** How the entries of earlier feature levels keep the classes of values. */
export function legacyEncodingOf(semanticsLevel: number): Encoding {
  return supports(semanticsLevel, 'exactClasses') ? withPrototypes : withBaseClasses;
}
