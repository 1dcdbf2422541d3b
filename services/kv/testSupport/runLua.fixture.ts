/** Runs scripts without a store, for the engine's tests. */

import { sha1Hex } from '../../../actors/basics/sha1.js';
import { latin1, latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { bulk } from '../../platform/redis/protocol/reply.js';
import { compileScript, runScript, type ScriptHost, type ScriptOutcome } from '../lua/engine.js';

/** A host that answers every command with its last word, as ECHO does. */
export const echoHost: ScriptHost = {
  call: (command) => bulk(latin1Bytes(command.at(-1)!)),
  isPermitted: () => true,
  random: () => 0.5,
};

export function runLua(source: string, stepsMax = 20_000_000, host = echoHost): ScriptOutcome {
  const code = compileScript(source);
  if (code instanceof Uint8Array) return { reply: code, steps: 0, isAborted: false };
  const sha = sha1Hex(latin1Bytes(source));
  return runScript(code, { sha, keys: [], args: [], stepsMax }, host);
}

/** Returns the text of a script's string, integer or error. */
export const textOfRun = (source: string, stepsMax?: number): string =>
  latin1(runLua(source, stepsMax).reply, 1);
