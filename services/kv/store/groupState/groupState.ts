/**
 * A group's scripts, subscriptions and settings. This replicated state belongs to no slot, so it
 * never migrates. It is immutable, so a view of the keyspace can share it.
 *
 * In a snapshot it is a list of frames, each encoded like a command: a tag, a zero, and fields.
 */

import { sha1Hex } from '../../../../actors/basics/sha1.js';
import {
  CommandReader,
  commandFromFields,
} from '../../../platform/redis/protocol/commandEncoding.js';
import { MalformedDataError } from '../../../platform/redis/protocol/fields.js';
import { latin1, latin1Bytes } from '../../../platform/redis/protocol/latin1.js';
import type { GroupSettings } from './groupSettings.js';
import { ScriptSources, type StoredScript } from './scriptSources.js';
import {
  type Registration,
  type Registrations,
  type TopicCount,
  TopicCounts,
} from './subscriptions.js';

export interface GroupState {
  readonly scripts: ScriptSources;
  readonly registrations: Registrations;
  /** Whether the log has had an entry with limits or consumer groups, which need level 5. */
  readonly hasLimits: boolean;
  /** Set once the group has adopted feature level 6, which also sets `hasLimits`. */
  readonly settings?: GroupSettings | undefined;
}

export const emptyGroupState: GroupState = {
  scripts: ScriptSources.empty,
  registrations: new Map(),
  hasLimits: false,
};

export const isEmptyGroupState = ({ scripts, registrations, hasLimits }: GroupState): boolean =>
  scripts.size === 0 && registrations.size === 0 && !hasLimits;

export function heldBytesOf({ scripts, registrations }: GroupState): number {
  let bytes = scripts.heldBytes;
  for (const { counts } of registrations.values()) bytes += counts.heldBytes;
  return bytes;
}

/** The tags of the frames. A registration's frame comes after the frames of its topics. */
const tag = {
  end: 0,
  transientScript: 1,
  keptScript: 2,
  topic: 3,
  registration: 4,
  hasLimits: 5,
  settings: 6,
} as const;

function frame(frameTag: number, fields: readonly (string | number)[]): Uint8Array {
  return commandFromFields(
    frameTag,
    0,
    fields.map((field) => latin1Bytes(String(field))),
  );
}

export function* groupStateFrames(state: GroupState): Generator<Uint8Array> {
  const { scripts, registrations, hasLimits, settings } = state;
  if (settings)
    yield frame(tag.settings, [settings.scriptStepsMax, settings.highestScriptStepsMax]);
  if (hasLimits) yield frame(tag.hasLimits, []);
  for (const { source } of scripts.transient.values()) yield frame(tag.transientScript, [source]);
  for (const { source } of scripts.kept.values()) yield frame(tag.keptScript, [source]);
  for (const [id, { sequence, renewedAt, counts }] of registrations) {
    for (const topicCount of counts) yield frame(tag.topic, topicCount);
    yield frame(tag.registration, [id, sequence, renewedAt]);
  }
  yield frame(tag.end, []);
}

export class GroupStateReader {
  readonly #transient: StoredScript[] = [];
  readonly #kept: StoredScript[] = [];
  readonly #topics: TopicCount[] = [];
  readonly #registrations = new Map<string, Registration>();
  #hasLimits = false;
  #settings: GroupSettings | undefined;

  /** Reads one frame. Returns the state once it is complete. Throws `MalformedDataError`. */
  read(bytes: Uint8Array): GroupState | undefined {
    const reader = new CommandReader(bytes);
    const text = () => latin1(reader.field());
    if (reader.opcode === tag.transientScript || reader.opcode === tag.keptScript) {
      const source = reader.field();
      const scripts = reader.opcode === tag.keptScript ? this.#kept : this.#transient;
      scripts.push({ sha: sha1Hex(source), source: latin1(source) });
    } else if (reader.opcode === tag.topic) {
      this.#topics.push([text(), Number(text())]);
    } else if (reader.opcode === tag.registration) {
      const [id, sequence, renewedAt] = [text(), Number(text()), Number(text())];
      const counts = TopicCounts.empty.with(this.#topics.splice(0));
      this.#registrations.set(id, { sequence, renewedAt, counts });
    } else if (reader.opcode === tag.hasLimits) {
      this.#hasLimits = true;
    } else if (reader.opcode === tag.settings) {
      this.#settings = { scriptStepsMax: Number(text()), highestScriptStepsMax: Number(text()) };
    } else if (reader.opcode === tag.end) {
      const scripts = ScriptSources.of(this.#transient, this.#kept);
      return {
        scripts,
        registrations: this.#registrations,
        hasLimits: this.#hasLimits,
        settings: this.#settings,
      };
    } else {
      throw new MalformedDataError(
        `a frame has the unknown tag ${reader.opcode}; use a newer release`,
      );
    }
    return undefined;
  }
}
