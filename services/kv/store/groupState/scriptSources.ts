/**
 * Holds the scripts that a group has stored, by SHA-1. An instance is immutable.
 *
 * A script is *transient* if it was only used with EVAL, and *kept* if it was used with SCRIPT LOAD
 * or EVALSHA. When a limit is reached, the oldest transient scripts are evicted first. So a client
 * that generates scripts does not displace those of other clients.
 */

import { charge } from '../../../platform/redis/protocol/workMeter.js';
import type { CompiledScript } from '../../lua/engine.js';

export interface StoredScript {
  readonly sha: string;
  /** The script's source, with one character for each byte. */
  readonly source: string;
  /** The compiled script. It is a local cache, and not part of the replicated state. */
  code?: CompiledScript;
}

export const sourceBytesMax = 1024 * 1024;
const totalBytesMax = 8 * 1024 * 1024;
const transientCountMax = 500;
const keptCountMax = 4_000;
/** The estimated memory use of a script and its compiled code, in bytes per byte of source. */
const heldBytesPerSourceByte = 8;
const heldBytesPerScript = 512;

type Scripts = ReadonlyMap<string, StoredScript>;

export class ScriptSources {
  static readonly empty = new ScriptSources(new Map(), new Map(), 0);

  private constructor(
    /** The scripts that were only used with EVAL, oldest first. `kept` holds all others. */
    readonly transient: Scripts,
    readonly kept: Scripts,
    private readonly sourceBytes: number,
  ) {}

  static of(transient: readonly StoredScript[], kept: readonly StoredScript[]): ScriptSources {
    const bySha = (list: readonly StoredScript[]) => new Map(list.map((item) => [item.sha, item]));
    const bytes = [...transient, ...kept].reduce((sum, { source }) => sum + source.length, 0);
    return new ScriptSources(bySha(transient), bySha(kept), bytes);
  }

  get size(): number {
    return this.transient.size + this.kept.size;
  }

  get heldBytes(): number {
    return this.sourceBytes * heldBytesPerSourceByte + this.size * heldBytesPerScript;
  }

  get(sha: string): StoredScript | undefined {
    return this.kept.get(sha) ?? this.transient.get(sha);
  }

  /** Returns a copy with the script added, or promoted from transient to kept. */
  with(script: StoredScript, isKept: boolean): ScriptSources {
    const { sha } = script;
    if (this.kept.has(sha) || (!isKept && this.transient.has(sha))) return this;
    charge(4 * (isKept ? this.size : this.transient.size));
    const transient = new Map(this.transient);
    let bytes = this.sourceBytes + (transient.delete(sha) ? 0 : script.source.length);
    const evict = (scripts: Map<string, StoredScript>, countMax: number) => {
      for (const oldest of scripts.values()) {
        if (scripts.size <= countMax && bytes <= totalBytesMax) break;
        scripts.delete(oldest.sha);
        bytes -= oldest.source.length;
      }
      return scripts;
    };
    evict(transient, transientCountMax - (isKept ? 0 : 1));
    if (!isKept) transient.set(sha, script);
    if (!isKept && bytes <= totalBytesMax) return new ScriptSources(transient, this.kept, bytes);
    const kept = evict(new Map(this.kept), keptCountMax - (isKept ? 1 : 0));
    if (isKept) kept.set(sha, script);
    return new ScriptSources(transient, kept, bytes);
  }
}
