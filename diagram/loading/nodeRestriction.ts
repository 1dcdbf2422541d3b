/**
 * Blocks the side effects of a module that is loaded for its charts: writes to files, processes,
 * threads, the network, native addons and actors.
 *
 * Node's own functions are wrapped, so the restriction holds for packages and for every loader. It
 * is never lifted, so it also holds for callbacks and hooks. Most blocked calls return a
 * placeholder: the code after them still runs, and a chart that depends on their result is
 * rejected.
 *
 * This prevents accidents, and is no sandbox. Node's permission model is no alternative, because
 * it makes a blocked call throw, so the charts after that call would not be defined.
 */
import fs from 'node:fs';
import Module, { createRequire, isBuiltin, syncBuiltinESMExports } from 'node:module';
import process from 'node:process';
import { setImmediate } from 'node:timers/promises';
import { selfTestActorId } from '../../machines/xstate/xstateSelfTest.js';
import { placeholder, withoutMarks } from './placeholder.js';

/** Gets the description of a blocked operation, such as `fs.rmSync(stock.db)`. */
type OnBlocked = (operation: string) => void;

interface Rule {
  /** Whether a call is harmless. */
  readonly allows?: (args: readonly unknown[], self: unknown) => boolean;
  /** Returns the result of a blocked call. Default: a placeholder. */
  readonly result?: (operation: string, self: object) => unknown;
  /** Whether a blocked call goes unreported. */
  readonly isSilent?: (self: unknown) => boolean;
}

const require = createRequire(import.meta.url);
let onBlocked: OnBlocked | undefined;

/** Blocks side effects for the rest of this process's life. */
export function restrictProcess(listener: OnBlocked): void {
  blockWrites();
  blockProcesses();
  blockNetwork();
  blockActors();
  syncBuiltinESMExports();
  onBlocked = listener;
}

export function isRestricted(): boolean {
  return onBlocked !== undefined;
}

/** Wraps a function or class, so that restricted code cannot call it. */
export function unlessRestricted<F extends object>(original: F, name: string, rule: Rule = {}): F {
  const call = (args: readonly unknown[], self: unknown, proceed: () => unknown) => {
    if (onBlocked === undefined || rule.allows?.(args, self)) return proceed();
    const operation = name + subjectOf(args);
    if (!rule.isSilent?.(self)) onBlocked(operation);
    return (rule.result ?? unknownResult)(operation, self as object);
  };
  return new Proxy(original, {
    apply: (target, self, args) =>
      call(args, self, () => Reflect.apply(target as never, self, args)),
    construct: (target, args, subclass) =>
      call(args, undefined, () => Reflect.construct(target as never, args, subclass)) as object,
  });
}

/** Names the file, program or host of a call. Arguments and URLs may hold secrets, and are cut. */
function subjectOf(args: readonly unknown[]): string {
  const [first] = args.flat();
  const { host, port } = Object(first) as { readonly host?: string; readonly port?: number };
  if (typeof first === 'object' && !(first instanceof URL))
    return port ? `(${host ?? 'localhost'}:${port})` : '';
  if (typeof first !== 'string' && !(first instanceof URL)) return '';
  const text = withoutMarks(String(first));
  return `(${(URL.canParse(text) && new URL(text).host) || text.replace(/\s.*/su, ' …')})`;
}

function unknownResult(operation: string): unknown {
  return placeholder(operation, 'that call is blocked without --allow-side-effects');
}

/**
 * A blocked promise resolves in the same tick, so that the code after it has run when the loader
 * collects the machines. One in this many waits for the next tick, because a module's polling loop
 * would otherwise starve the loader.
 */
const resolutionsPerTick = 1_000;
let resolutionCount = 0;
const resolves: Rule = {
  async result(operation) {
    if (++resolutionCount % resolutionsPerTick === 0) await setImmediate();
    return unknownResult(operation);
  },
};
const returnsThis: Rule = { result: (_, self) => self };
const throws: Rule = {
  result(operation) {
    throw new Error(`${operation} is blocked`);
  },
};

/** Wraps the methods of `owner` whose names match. */
function block(prefix: string, owner: object, names: RegExp, rule?: Rule): void {
  for (const name of Object.getOwnPropertyNames(owner).filter((key) => names.test(key))) {
    const original: unknown = Reflect.get(owner, name);
    if (typeof original === 'function')
      Reflect.set(owner, name, unlessRestricted(original, prefix + name, rule));
  }
}

function blockWrites(): void {
  const { O_WRONLY, O_RDWR, O_CREAT, O_TRUNC } = fs.constants;
  const opensToRead = ([, flags]: readonly unknown[]): boolean => {
    const flag = (flags as { readonly flag?: unknown } | undefined)?.flag ?? flags;
    if (typeof flag === 'number') return (flag & (O_WRONLY | O_RDWR | O_CREAT | O_TRUNC)) === 0;
    return typeof flag !== 'string' || Buffer.isEncoding(flag) || !/[wa+]/u.test(flag);
  };
  const changesFiles = /^(?:(?:append|copy|write)File|cp|mkd|rename|rm|(?:un|sym)?link)/u;
  const changesMetadata = /^[fl]?(?:chmod|chown|utimes|truncate)/u;
  for (const owner of [fs, fs.promises]) {
    const rule = owner === fs ? {} : resolves;
    for (const names of [changesFiles, changesMetadata]) block('fs.', owner, names, rule);
    block('fs.', owner, /^(?:open|readFile)(?:Sync)?$/u, { ...rule, allows: opensToRead });
  }
  block('fs.', fs, /^createWriteStream$/u);
  block('v8.', require('node:v8'), /^writeHeapSnapshot$/u);
  block('process.report.', process.report, /^writeReport$/u);
  block('module.', Module, /^enableCompileCache$/u);
  if (!isBuiltin('node:sqlite')) return;
  const allows = ([file, options]: readonly unknown[]) =>
    file === ':memory:' || Reflect.get(Object(options), 'readOnly') === true;
  block('sqlite.', requireQuietly('node:sqlite'), /^(?:Database|backup)/u, { allows });
}

/** Loads a module of Node without the warning that it is experimental. */
function requireQuietly(name: string): object {
  const emitWarning = Reflect.get(process, 'emitWarning');
  process.emitWarning = () => {};
  try {
    return require(name);
  } finally {
    process.emitWarning = emitWarning;
  }
}

function blockProcesses(): void {
  const processes = require('node:child_process');
  block('child_process.', processes, /^(?:exec|spawn|fork)/u);
  block('child_process.', processes.ChildProcess.prototype, /^spawn$/u, throws);
  block('', require('node:worker_threads'), /^Worker$/u);
  // Loader hooks run in a thread of their own.
  block('module.', Module, /^register$/u);
  block('process.', process, /^(?:kill|chdir|execve)$/u);
  block('process.', process, /^(?:exit|abort)$/u, throws);
  process.dlopen = unlessRestricted(Reflect.get(process, 'dlopen'), 'a native addon', throws);
}

function blockNetwork(): void {
  const [net, dgram, dns] = ['net', 'dgram', 'dns'].map((name) => require(`node:${name}`));
  // HTTP, TLS and WebSocket connect through this method. A connecting socket buffers its writes.
  block('net.', net.Socket.prototype, /^connect$/u, {
    result: (_, socket) => Object.assign(socket, { connecting: true }),
  });
  block('net.', net.Server.prototype, /^listen$/u, returnsThis);
  block('dgram.', dgram.Socket.prototype, /^(?:bind|connect|send)$/u, returnsThis);
  for (const api of [dns, dns.promises]) {
    for (const owner of [api, api.Resolver.prototype])
      block('dns.', owner, /^(?:lookup|resolve|reverse)/u, api === dns ? {} : resolves);
  }
  block('', globalThis, /^fetch$/u, resolves);
}

/** Covers every copy of XState 4 and 5. Node loads them as CommonJS, even for an `import`. */
function blockActors(): void {
  const patched = new WeakSet<object>();
  const patch = ({ filename, exports }: NodeJS.Module): void => {
    if (!/[\\/]xstate[\\/](?:dist|lib)[\\/]/u.test(filename)) return;
    const prototype = (exports?.Actor ?? exports?.Interpreter)?.prototype;
    if (prototype?.start === undefined || patched.has(prototype)) return;
    patched.add(prototype);
    prototype.start = unlessRestricted(prototype.start, 'starting an actor', {
      ...returnsThis,
      // The application's own copy of this package tests XState when it is imported.
      allows: (_, actor) => (actor as { readonly id: string }).id === selfTestActorId,
      // `replicate` tries each machine in a `HostedSystem`, which may be that of another copy.
      isSilent: (actor) => 'createRoot' in Object((actor as { readonly system?: object }).system),
    });
  };
  for (const module of Object.values(require.cache)) patch(module!);
  const load = Reflect.get(Module.prototype, 'load') as () => void;
  Reflect.set(Module.prototype, 'load', function (this: NodeJS.Module, ...args: unknown[]) {
    Reflect.apply(load, this, args);
    patch(this);
  });
}
