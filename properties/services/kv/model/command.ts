/** The type that specifies a Redis command for the sequential model of the store. */
import type { RespValue } from '../respClient.js';
import type { CollectionType, ModelStore } from './values.js';

/** A command's name and its arguments. */
export type Words = readonly string[];

export type Arguments = readonly string[];

export interface KvCommand {
  /** Argument templates for generating the command. `../loadWriter.ts` lists the placeholders. */
  readonly forms: readonly string[];
  readonly isWrite: boolean;
  /** The type of collection on which the command works. */
  readonly type?: CollectionType;
  isKey(position: number, args: Arguments): boolean;
  /** Applies the command without waiting, and returns its reply. May throw `WrongType`. */
  run(store: ModelStore, args: Arguments): RespValue;
  /** Removes unspecified details, such as the order of a set, from a server's reply. */
  normalize?(reply: RespValue): RespValue;
  /** Returns the time to live that the command gives to its first key, in ms. */
  ttlMs?(args: Arguments): number | undefined;
  /** Set for a write that adds or moves elements, and neither drops nor duplicates any. */
  readonly keepsElements?: true;
  /** Set for pops, which return all they remove. Returns the maximum number of elements popped. */
  popCount?(args: Arguments): number;
  /** Set for blocking commands. Describes how the command waits when it is outside MULTI. */
  blocking?(args: Arguments): Blocking | undefined;
  /** If set, clients send the command as this Lua script. Its keys must come first. */
  readonly script?: string;
}

/** How a blocking command waits. */
export interface Blocking {
  /** How long the command waits for a result. Infinite if it has no timeout. */
  readonly timeoutMs: number;
  /** The keys that can end the wait, in order of priority. */
  readonly sources: readonly string[];
  /** Returns the command that tries one key. `reply` is the reply that the client got, if any. */
  attemptOn(source: string, reply: RespValue | undefined): Words;
  /** Whether a final read shows that the wait must end. Default: it finds elements in a source. */
  isEndedBy?(read: Words, reply: RespValue | undefined): boolean;
  /** Returns the command that restores the popped elements if the client has disconnected. */
  putBack?(reply: readonly RespValue[]): Words;
}

export type KvCommands = Readonly<Record<string, KvCommand>>;

export const first = (position: number): boolean => position === 0;
export const firstTwo = (position: number): boolean => position < 2;
export const every = (): boolean => true;

type CommandFactory = (
  forms: readonly string[],
  isKey: KvCommand['isKey'],
  run: KvCommand['run'],
  traits?: Partial<KvCommand>,
) => KvCommand;

export const read: CommandFactory = (forms, isKey, run, traits) => ({
  forms,
  isWrite: false,
  isKey,
  run,
  ...traits,
});

export const write: CommandFactory = (forms, isKey, run, traits) =>
  read(forms, isKey, run, { ...traits, isWrite: true });

export function ofType(type: CollectionType, commands: KvCommands): KvCommands {
  return Object.fromEntries(
    Object.entries(commands).map(([name, command]) => [name, { ...command, type }]),
  );
}
