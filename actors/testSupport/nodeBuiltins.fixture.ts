/** Temporary folders, and replacements of Node's functions, that last until a test ends. */
import { mkdtempSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished, vi } from 'vitest';

export const errorWith = (code: string): Error => Object.assign(new Error(code), { code });

export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'raftchart-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
  return folder;
}

type AnyFunction = (...args: any[]) => any;

/** Records the calls of a built-in function from all importers. `fake` replaces its behaviour. */
export function spyOnBuiltin<T extends object>(owner: T, name: keyof T, fake?: AnyFunction) {
  const original = owner[name] as AnyFunction;
  const spy = vi.fn<AnyFunction>(fake ?? original);
  const install = (replacement: AnyFunction): void => {
    Object.assign(owner, { [name]: replacement });
    syncBuiltinESMExports();
  };
  install(spy);
  onTestFinished(() => install(original));
  return spy;
}

/** Makes `listen` fail with `code` for the Unix sockets whose path matches. */
export function failListening(matches: (path: string) => boolean, code: string): void {
  const listen = Reflect.get(net.Server.prototype, 'listen') as AnyFunction;
  spyOnBuiltin(net.Server.prototype, 'listen', function (this: net.Server, options, done) {
    if (!matches(options.path)) return listen.call(this, options, done);
    queueMicrotask(() => this.emit('error', errorWith(code)));
    return this;
  });
}

export function useFakeTimeouts(): void {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
}
