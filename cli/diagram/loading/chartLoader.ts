/**
 * Loads charts in a child process, so that an application's code never runs in the command's own.
 *
 * The child (`loadingProgram.ts`) is restricted for its whole life, and returns only plain values.
 * It is killed at the end, so no exit hook runs. If it crashes, one file fails, and the next file
 * gets a new process.
 */
import { spawn } from 'node:child_process';
import { createRequire } from 'node:module';
import path from 'node:path';
import process from 'node:process';
import type { Duplex } from 'node:stream';
import { inheritedFlags } from '../../../services/platform/loading/nodeInheritedFlags.js';
import {
  channelFd,
  type LoadedFile,
  type LoadProgress,
  type LoadReply,
  type LoadRequest,
  receive,
  send,
  sideEffectsFlag,
} from './loadingProtocol.js';

const endingSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

interface LoadingProcess {
  readonly channel: Duplex;
  readonly stop: () => Promise<void>;
}

/** Calls `use` with a loader, and then ends its process. */
export async function withLoader<T>(
  allowsSideEffects: boolean | undefined,
  use: (loader: ChartLoader) => Promise<T>,
): Promise<T> {
  const loader = new ChartLoader(allowsSideEffects);
  try {
    return await use(loader);
  } finally {
    await loader.close();
  }
}

export class ChartLoader {
  readonly #allowsSideEffects: boolean;
  #process: LoadingProcess | undefined;
  #onReply: (reply: LoadReply) => void = () => {};

  constructor(allowsSideEffects = false) {
    this.#allowsSideEffects = allowsSideEffects;
  }

  /** Rejects if the file cannot be loaded. Loads must not overlap. */
  load(request: LoadRequest, onProgress: (progress: LoadProgress) => void): Promise<LoadedFile> {
    return new Promise((resolve, reject) => {
      this.#onReply = (reply) => {
        if (reply.type === 'loaded') resolve(reply.result);
        else if (reply.type === 'failed') reject(new Error(reply.reason));
        else onProgress(reply);
      };
      this.#process ??= this.#start();
      send(this.#process.channel, request);
    });
  }

  async close(): Promise<void> {
    await this.#process?.stop();
  }

  #start(): LoadingProcess {
    const manifest = createRequire(import.meta.url).resolve('raftchart/package.json');
    const program = path.join(manifest, '../dist/cli/diagram/loading/loadingProgram.js');
    const flags = this.#allowsSideEffects ? [sideEffectsFlag] : [];
    const args = [...inheritedFlags(process.execArgv), program, ...flags];
    // What a module prints goes to standard error, and so stays out of a diagram.
    const child = spawn(process.execPath, args, { stdio: ['ignore', 2, 2, 'overlapped'] });
    const channel = child.stdio[channelFd] as Duplex;
    receive(channel, (reply: LoadReply) => this.#onReply(reply));
    // A module in an endless loop would not notice that the command has ended.
    const onSignal = (signal: NodeJS.Signals): void => {
      child.kill('SIGKILL');
      process.kill(process.pid, signal);
    };
    for (const signal of endingSignals) process.once(signal, onSignal);
    const ended = new Promise<string>((resolve) => {
      child.on('error', ({ message }) => resolve(message));
      child.on('close', (code, signal) => resolve(signal ?? `exit code ${code}`));
    }).then((cause) => {
      for (const signal of endingSignals) process.off(signal, onSignal);
      this.#process = undefined;
      this.#onReply({ type: 'failed', reason: `the loading process ended (${cause})` });
    });
    const stop = (): Promise<void> => {
      if (this.#allowsSideEffects) channel.end();
      else child.kill('SIGKILL');
      return ended;
    };
    return { channel, stop };
  }
}
