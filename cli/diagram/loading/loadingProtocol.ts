/**
 * The messages between a command and its loading process. They travel on a pipe of their own,
 * because an application may use `process.send` and listen for `message` itself.
 */
import { statSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { Duplex } from 'node:stream';
import { deserialize, serialize } from 'node:v8';
import type { Chart } from '../../../diagram/chart.js';
import type { Finding } from '../../../diagram/lint/lintContext.js';
import type { FoundMachine, FoundMachines } from '../../../diagram/loading/nodeFindMachines.js';
import type { SourceLocation } from '../../../diagram/loading/sourceLocations.js';

export const channelFd = 3;
export const sideEffectsFlag = '--allow-side-effects';

export interface LoadOptions {
  /** `diff` adds the code behind each label to the result, and `lint` adds the findings. */
  readonly purpose?: 'diff' | 'lint';
  /** Whether Node may import a module that the search fails on. Its reads are not reported. */
  readonly triesNode: boolean;
  /** Whether the file runs only if its syntax shows a machine. */
  readonly checksSyntaxFirst?: boolean;
  /** The names of functions from other files that return a machine. */
  readonly factories?: readonly string[];
  /** The git revision from which sources are read. Default: the working tree. */
  readonly revision?: string;
}

export interface LoadRequest extends LoadOptions {
  /** An absolute path. */
  readonly file: string;
  /** The machine or factory that the user has selected. */
  readonly name: string | undefined;
  /** Whether charts include invoked machines. */
  readonly children: boolean | undefined;
}

/** A machine as plain values. It has a chart unless it has a problem. */
export interface LoadedMachine extends Omit<FoundMachine, 'machine'> {
  readonly chart?: Chart;
  readonly findings?: readonly (Finding & SourceLocation)[];
}

export interface LoadedFile extends Omit<FoundMachines, 'machines'> {
  readonly machines: readonly LoadedMachine[];
  /** The code of guards and actions, by their labels in the charts. */
  readonly code: ReadonlyMap<object, string>;
}

export type LoadProgress =
  | { readonly type: 'read'; readonly file: string; readonly version: string }
  | { readonly type: 'blocked'; readonly operation: string };

export type LoadReply =
  | LoadProgress
  | { readonly type: 'loaded'; readonly result: LoadedFile }
  | { readonly type: 'failed'; readonly reason: string };

export function send(channel: Duplex, message: LoadRequest | LoadReply): void {
  channel.write(`${serialize(message).toString('base64')}\n`);
}

/** Ignores errors of the pipe, because each side notices when the other one ends. */
export function receive(channel: Duplex, listener: (message: never) => void): void {
  channel.on('error', () => {});
  createInterface({ input: channel })
    .on('error', () => {})
    .on('line', (line) => {
      // After the end of the stream comes only the rest of an incomplete message.
      if (!channel.readableEnded) listener(deserialize(Buffer.from(line, 'base64')) as never);
    });
}

/** Returns a text that changes when the file does. */
export function fileVersionOf(file: string): string {
  try {
    const { mtimeMs, size } = statSync(file);
    return `${mtimeMs} ${size}`;
  } catch {
    return 'missing';
  }
}
