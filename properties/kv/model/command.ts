/** The specification of one Redis command for the search. */
import type { RespValue } from '../respClient.js';
import type { CollectionType, ModelStore } from './values.js';

/** A command's name and its arguments. */
export type Words = readonly string[];

/** The arguments of a command, without its name. */
export type Arguments = readonly string[];

export interface KvCommand {
  /** The forms in which schedules use the command. `../loadWriter.ts` lists the placeholders. */
  readonly forms: readonly string[];
  readonly isWrite: boolean;
  /** The type of collection on which the command works. */
  readonly type?: CollectionType;
  /** Whether the argument at this position is a key. */
  isKey(position: number, args: Arguments): boolean;
  /** Applies the command without waiting, and returns its reply. Throws `WrongType`. */
  run(store: ModelStore, args: Arguments): RespValue;
  /** Removes from a server's reply what the specification leaves open, such as an order. */
  normalize?(reply: RespValue): RespValue;
  /** Returns the time to live that the command gives to its first key, in ms. */
  ttlMs?(args: Arguments): number | undefined;
  /** Set for a write that adds or moves elements, and neither drops nor duplicates any. */
  readonly keepsElements?: true;
  /** Set for a write that replies with all that it removes. Returns the most that it removes. */
  popCount?(args: Arguments): number;
  /** Set for a command that waits outside MULTI. */
  blocking?(args: Arguments): Blocking | undefined;
  /** If set, clients send the command as this Lua script. Its keys must come first. */
  readonly script?: string;
}

/** How a blocking command waits. */
export interface Blocking {
  readonly hasTimeout: boolean;
  /** The keys that can end the wait, in order of priority. */
  readonly sources: readonly string[];
  /** Returns the command that tries one source. `reply` is the client's reply, if it got one. */
  attemptOn(source: string, reply: RespValue | undefined): Words;
  /** Returns the command that puts back what an attempt has popped for a client that has left. */
  putBack?(reply: readonly RespValue[]): Words;
}

export type KvCommands = Readonly<Record<string, KvCommand>>;

export const first = (position: number): boolean => position === 0;
export const firstTwo = (position: number): boolean => position < 2;
export const every = (): boolean => true;

type Define = (
  forms: readonly string[],
  isKey: KvCommand['isKey'],
  run: KvCommand['run'],
  traits?: Partial<KvCommand>,
) => KvCommand;

export const read: Define = (forms, isKey, run, traits) => ({
  forms,
  isWrite: false,
  isKey,
  run,
  ...traits,
});

export const write: Define = (forms, isKey, run, traits) =>
  read(forms, isKey, run, { ...traits, isWrite: true });

/** Marks commands as working on one type of collection. */
export function ofType(type: CollectionType, commands: KvCommands): KvCommands {
  return Object.fromEntries(
    Object.entries(commands).map(([name, command]) => [name, { ...command, type }]),
  );
}
