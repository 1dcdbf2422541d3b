/** The process in which an application's modules run. `chartLoader.ts` starts and ends it. */

import { spawnSync } from 'node:child_process';
import { Socket } from 'node:net';
import path from 'node:path';
import process from 'node:process';
import { setImmediate as nextTick } from 'node:timers/promises';
import { decodeText } from '../../../actors/basics/textEncoding.js';
import { messageOf } from '../../../diagram/loading/nodeModuleRunner.js';
import { restrictProcess } from '../../../diagram/loading/nodeRestriction.js';
import { readSource } from '../../../diagram/loading/nodeSourceFiles.js';
import { unknownIn } from '../../../diagram/loading/placeholder.js';
import { loadFile } from './loadFile.js';
import {
  channelFd,
  fileVersionOf,
  type LoadReply,
  type LoadRequest,
  receive,
  send,
  sideEffectsFlag,
} from './loadingProtocol.js';

/** The originals of functions that the restriction replaces. */
const unrestricted = { spawnSync, kill: process.kill.bind(process) };
const channel = new Socket({ fd: channelFd });

function readRevision(file: string, revision: string): string {
  const args = ['show', `${revision}:./${path.basename(file)}`];
  const options = { cwd: path.dirname(file), maxBuffer: Number.POSITIVE_INFINITY };
  const { status, stdout, stderr, error } = unrestricted.spawnSync('git', args, options);
  if (status === 0) return decodeText(stdout);
  throw new Error(`git: ${error?.message ?? String(stderr).replace('fatal: ', '')}`);
}

async function handle(request: LoadRequest): Promise<void> {
  const read = (file: string): string => {
    if (request.revision !== undefined && !file.split(path.sep).includes('node_modules'))
      return readRevision(file, request.revision);
    send(channel, { type: 'read', file, version: fileVersionOf(file) });
    return readSource(file);
  };
  // Without the channel, the event loop runs empty if a module waits in vain.
  channel.unref();
  try {
    const result = await loadFile(request, read);
    // What the module's first callbacks attempt is still reported for this file.
    await nextTick();
    finish({ type: 'loaded', result });
  } catch (error) {
    finish({ type: 'failed', reason: messageOf(error) });
  }
}

function finish(reply: LoadReply): void {
  send(channel.ref(), reply);
}

/** Drops output that shows a placeholder, because the application would print something else. */
function hidePlaceholders(stream: NodeJS.WriteStream): void {
  const write = stream.write.bind(stream);
  stream.write = (chunk: string | Uint8Array, encoding?: any, callback?: any) =>
    write(unknownIn(String(chunk)) === undefined ? chunk : '', encoding, callback);
}

function main(): void {
  for (const stream of [process.stdout, process.stderr]) hidePlaceholders(stream);
  const allowsSideEffects = process.argv.splice(2).includes(sideEffectsFlag);
  // A module's own start-up may fail long after its machines exist.
  process.on('uncaughtException', () => {}).on('unhandledRejection', () => {});
  process.on('beforeExit', () =>
    finish({ type: 'failed', reason: 'it awaits a promise that never settles' }),
  );
  // A module that was allowed to create files may also clean them up.
  channel.on('close', () => {
    try {
      if (allowsSideEffects) process.exit();
    } finally {
      unrestricted.kill(process.pid, 'SIGKILL');
    }
  });
  if (!allowsSideEffects)
    restrictProcess((operation) => send(channel, { type: 'blocked', operation }));
  receive(channel, (request: LoadRequest) => void handle(request));
}

main();
