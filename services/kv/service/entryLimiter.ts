/**
 * Puts limits into log entries on the leader, and hands them to the store on every server
 * (`../store/entryLimits.ts`).
 *
 * The limits depend on the group's settings, so commands wait until the group has adopted them
 * (`./levelAdoption.ts`).
 */

import type { SlicedEntry } from '../../../actors/applying/slicing.js';
import { supports } from '../../../actors/capabilities.js';
import type { EntryEnvelope } from '../../platform/host/group/groupStateMachine.js';
import { reservedOpcodes } from '../../platform/redis/protocol/commandEncoding.js';
import { slotCodec } from '../../platform/redis/protocol/slotCodec.js';
import { withoutStamp } from '../../platform/sharding/admin/identityStamp.js';
import type { TransactionCommand } from '../../platform/sharding/transactions/transactionCommand.js';
import {
  hasLevel5Opcode,
  isOpenEnded,
  mayAddData,
  scriptIdOf,
} from '../store/commands/commandTraits.js';
import {
  decodeLimited,
  defaultEntryLimits,
  type EntryLimits,
  encodeLimited,
  type LimitedCommand,
  noContentLimit,
} from '../store/entryLimits.js';
import type { LimitedStore } from '../store/kvStore.js';
import type { DataCeiling } from './dataCeiling.js';

export interface EntryLimiterOptions {
  readonly store: LimitedStore;
  /** Returns the limits for the next entry, where they differ from the defaults. */
  readonly limits?: (() => Partial<EntryLimits> | undefined) | undefined;
  /** Enforces `maxmemory`. Default: the data has no limit. */
  readonly dataCeiling?: DataCeiling | undefined;
}

/** The memory of a script. It gets the larger amount if twice as much is free. */
const scriptBytes = { small: 128 * 1024 * 1024, large: 256 * 1024 * 1024 } as const;
const cachedBytesMax = 64 * 1024;
/**
 * A part of a committed transaction gets this multiple of the limits under which its group voted,
 * since expired keys and random choices can change its work between the vote and the commit.
 */
const committedPartFactor = 2;

export class EntryLimiter implements EntryEnvelope {
  readonly mayHaveLimits = mayHaveLimits;
  readonly #options: EntryLimiterOptions;
  /** The latest short entry, decoded. The applier passes each entry to three methods. */
  #latest: { readonly bytes: Uint8Array; readonly limited: LimitedCommand | undefined } | undefined;

  constructor(options: EntryLimiterOptions) {
    this.#options = options;
  }

  /** Implements `BytesStateMachine.shouldDelay`. */
  shouldDelay(request: Uint8Array): boolean {
    if (this.#options.store.settings() === undefined) return true;
    const isCrowded = this.#options.dataCeiling?.isCrowded(request.length) === true;
    return isCrowded && needOf(withoutStamp(request)).mayAddData;
  }

  /** Implements `BytesStateMachine.scriptIdOf`. */
  scriptIdOf(request: Uint8Array): number | undefined {
    return scriptIdOf(withoutStamp(request));
  }

  /** Implements `BytesStateMachine.withLimits`. */
  withLimits(request: Uint8Array): Uint8Array | undefined {
    const { dataCeiling } = this.#options;
    const command = withoutStamp(request);
    const need = needOf(command);
    const ceiling = need.mayAddData
      ? dataCeiling?.ceilingFor(request.length, need.isOpenEnded)
      : undefined;
    if (!need.isOpenEnded && ceiling === undefined && !hasLevel5Opcode(command)) return undefined;
    const limits = { ...defaultEntryLimits, ...this.#options.limits?.() };
    if (need.isOpenEnded) limits.level6 = this.#level6Limits(need, limits, ceiling !== undefined);
    if (need.hasPassedVote === true) {
      limits.stepsMax *= committedPartFactor;
      limits.allocatedBytesMax *= committedPartFactor;
    }
    if (!need.mayAddData) limits.contentBytesMax = noContentLimit;
    else if (ceiling !== undefined) limits.contentBytesMax = ceiling;
    return encodeLimited({ limits, command: request });
  }

  #level6Limits(need: Need, { stepsMax }: EntryLimits, hasCeiling: boolean): EntryLimits['level6'] {
    const { store, dataCeiling } = this.#options;
    const settings = store.settings();
    if (settings === undefined) return undefined;
    const hasRoom = (dataCeiling?.freeBytesPerGroup ?? Infinity) >= 2 * scriptBytes.large;
    const burst = hasCeiling ? dataCeiling!.burst() : undefined;
    return {
      scriptStepsMax: need.hasPassedVote
        ? committedPartFactor * Math.max(stepsMax, settings.highestScriptStepsMax)
        : settings.scriptStepsMax || stepsMax,
      scriptBytesMax: hasRoom || need.hasPassedVote ? scriptBytes.large : scriptBytes.small,
      burstContentBytesMax: burst?.burstContentBytesMax ?? 0,
      smallGrowthBytes: burst?.smallGrowthBytes ?? 0,
    };
  }

  /**
   * Calls `use` with the command of a log entry, while the store knows the entry's limits. Only an
   * entry of feature level 5 has limits: an earlier one may start with the same byte.
   */
  open<T>(bytes: Uint8Array, entry: Omit<SlicedEntry, 'at'>, use: (command: Uint8Array) => T): T {
    const mayHaveLimits =
      entry.featureLevel === undefined || supports(entry.featureLevel, 'boundedEntries');
    const limited = mayHaveLimits ? this.#decode(bytes) : undefined;
    if (limited === undefined) return use(bytes);
    const { store } = this.#options;
    store.useLimits(limited.limits, entry.index);
    try {
      return use(limited.command);
    } finally {
      store.useLimits(undefined);
    }
  }

  commandOf(bytes: Uint8Array): Uint8Array | undefined {
    return decodeLimited(bytes)?.command;
  }

  #decode(bytes: Uint8Array): LimitedCommand | undefined {
    if (this.#latest?.bytes === bytes) return this.#latest.limited;
    const limited = decodeLimited(bytes);
    if (bytes.length <= cachedBytesMax) this.#latest = { bytes, limited };
    return limited;
  }
}

/** Whether a log entry starts like one with limits. */
const mayHaveLimits = (bytes: Uint8Array): boolean => bytes[0] === reservedOpcodes.limits;

/** Why a command needs limits. */
interface Need {
  /** Its work may exceed a multiple of its size. */
  readonly isOpenEnded: boolean;
  /** The limit on the data applies to it. */
  readonly mayAddData: boolean;
  readonly hasPassedVote?: true;
}

function needOf(command: Uint8Array): Need {
  // A client must not choose the limits of its own command.
  if (mayHaveLimits(command)) return { isOpenEnded: true, mayAddData: true };
  if (command[0] !== reservedOpcodes.transactionControl)
    return { isOpenEnded: isOpenEnded(command), mayAddData: mayAddData(command) };
  const step = decodeStep(command);
  if (step === undefined) return { isOpenEnded: false, mayAddData: false };
  // These entries commit a part on which the group has voted. Other groups have committed theirs.
  if (step.order === 'close' || step.order === 'end')
    return { isOpenEnded: step.isDone, mayAddData: false, hasPassedVote: true };
  const commands = step.order === 'begin' ? (step.parts[0]?.commands ?? []) : step.commands;
  return { isOpenEnded: commands.some(isOpenEnded), mayAddData: commands.some(mayAddData) };
}

/** Decodes a step of a cross-group transaction. Returns undefined for any other command. */
export function decodeStep(
  command: Uint8Array,
): TransactionCommand<Uint8Array, Uint8Array> | undefined {
  try {
    return slotCodec.transactions!.readOrder(command);
  } catch {
    // Applying the entry reports the error.
    return undefined;
  }
}
