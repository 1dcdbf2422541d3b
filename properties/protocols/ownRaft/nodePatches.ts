/** What a server gets in place of Node's console, clocks, random sources, input and output. */
import { type Patch, patchesFor } from '../../../services/replicated/sandbox/patches.js';
import type { VirtualPlatform } from '../virtualGlobals.js';
import { forgetIfCleared, realTimers } from './nodeTimers.js';

interface Server {
  readonly platform: VirtualPlatform;
  afterStep(run: () => void): void;
  refuseIo(name: string): Error;
}

/** Returns the server that is taking a step. */
type CurrentServer = () => Server | undefined;

interface Call {
  readonly server: Server;
  readonly name: string;
  readonly args: any[];
  readonly callOriginal: (args: readonly unknown[]) => unknown;
}

const builtIn = (name: string): any => process.getBuiltinModule(`node:${name}`);

/** Redirects the calls that a server makes to the methods of `holder` whose names match. */
function redirect(
  current: CurrentServer,
  holder: object,
  names: RegExp,
  substitute: (call: Call) => unknown,
): Patch[] {
  return Object.getOwnPropertyNames(holder).flatMap((name) => {
    const original: unknown = names.test(name) && Reflect.get(holder, name);
    if (typeof original !== 'function') return [];
    const dispatch = (args: unknown[], callOriginal: Call['callOriginal']): any => {
      const server = current();
      return server ? substitute({ server, name, args, callOriginal }) : callOriginal(args);
    };
    const proxy = new Proxy(original, {
      apply: (_, self, args) => dispatch(args, (list) => Reflect.apply(original, self, list)),
      construct: (_, args, target) =>
        dispatch(args, (list) => Reflect.construct(original, list, target)),
    });
    return patchesFor(holder, { [name]: proxy });
  });
}

/** Prints after the step. Values are formatted at once, because the step may change them. */
export function consolePatches(current: CurrentServer): Patch[] {
  const printLater = ({ server, name, args, callOriginal }: Call): boolean => {
    const isFormatted = /^(?:log|info|debug|warn|error)$/u.test(name);
    const values = isFormatted ? [builtIn('util').format(...args)] : args;
    if (name === 'write' && typeof values.at(-1) === 'function') queueMicrotask(values.pop());
    server.afterStep(() => callOriginal(values));
    return true;
  };
  const streams = [process.stdout, process.stderr].flatMap((stream) => {
    // A patch needs a property of the stream itself, because sockets share its prototype.
    Reflect.set(stream, 'write', Reflect.get(stream, 'write'));
    return redirect(current, stream, /^write$/u, printLater);
  });
  return [
    ...redirect(current, console, /^(?!con|create)[a-z]/u, printLater),
    ...redirect(current, process, /^emitWarning$/u, printLater),
    ...streams,
  ];
}

/** Adds Node's own sources of time and randomness to those of `virtualGlobals.ts`. */
export function sourcePatches(current: CurrentServer): Patch[] {
  const nanosecondsOf = ({ server }: Call) => Math.round(server.platform.monotonicMs() * 1e6);
  const fill = ({ platform }: Server, view: ArrayBufferView) => {
    const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
    for (const index of bytes.keys()) bytes[index] = platform.random() * 2 ** 24;
    return view;
  };
  const returnOrCallBack = ({ args }: Call, value: unknown) =>
    typeof args.at(-1) === 'function' ? process.nextTick(args.at(-1), null, value) : value;
  const callRealTimers = ({ name, args }: Call) => Reflect.get(realTimers, name)(...args);
  const clear = (call: Call) => {
    callRealTimers(call);
    forgetIfCleared(call.args[0]);
  };
  const substitutes: [holder: object, names: RegExp, substitute: (call: Call) => unknown][] = [
    [process, /^uptime$/u, (call) => nanosecondsOf(call) / 1e9],
    [process.hrtime, /^bigint$/u, (call) => BigInt(nanosecondsOf(call))],
    [
      process,
      /^hrtime$/u,
      (call) => {
        const [seconds, nanoseconds] = call.args[0] ?? [0, 0];
        const elapsed = nanosecondsOf(call) - seconds * 1e9 - nanoseconds;
        return [Math.floor(elapsed / 1e9), elapsed % 1e9];
      },
    ],
    [
      builtIn('crypto'),
      /^randomInt$/u,
      (call) => {
        const [min, max] = typeof call.args[1] === 'number' ? call.args : [0, call.args[0]];
        const offset = Math.floor(call.server.platform.random() * (max - min));
        return returnOrCallBack(call, min + offset);
      },
    ],
    [
      builtIn('crypto'),
      /^randomBytes$/u,
      (call) => returnOrCallBack(call, fill(call.server, Buffer.alloc(call.args[0]))),
    ],
    [builtIn('crypto'), /^randomUUID$/u, () => crypto.randomUUID()],
    [Object.getPrototypeOf(crypto), /^getRandom/u, ({ server, args }) => fill(server, args[0])],
    // The global functions may be the fake timers of a test.
    [globalThis, /^set(?:Timeout|Interval|Immediate)$/u, callRealTimers],
    [globalThis, /^clear(?:Timeout|Interval|Immediate)$/u, clear],
    [builtIn('timers'), /^clear/u, clear],
    [
      globalThis,
      /^queueMicrotask$/u,
      ({ args: [run] }) => void Promise.resolve().then(() => run()),
    ],
    // Node holds such a signal weakly, so a run would depend on the garbage collector.
    [
      AbortSignal,
      /^timeout$/u,
      ({ args: [ms] }) => {
        const controller = new AbortController();
        const message = 'The operation was aborted due to timeout';
        setTimeout(() => controller.abort(new DOMException(message, 'TimeoutError')), ms);
        return controller.signal;
      },
    ],
  ];
  return substitutes.flatMap(([holder, names, run]) => redirect(current, holder, names, run));
}

/** Keeps each further `await` of a promise and each `then` from ever continuing. */
export function stallingPatches(): Patch[] {
  // `await` calls `then` only if the promise has another constructor than `Promise`.
  // oxlint-disable-next-line unicorn/no-thenable -- it replaces the method of promises
  const substitutes = { constructor: undefined, then: () => new Promise(() => {}) };
  return patchesFor(Promise.prototype, substitutes);
}

/** `require` and source maps read code. Loggers write to a file that is already open. */
function isHarmless({ name, args: [path, flags = 'r'] }: Call): boolean {
  if (/^(?:exists|[fl]?stat|realpath|read|write|close)Sync$/u.test(name)) return true;
  const isRead =
    /^readFile(?:Sync|Utf8)$/u.test(name) ||
    (name === 'openSync' && flags === 'r') ||
    (name === 'open' && flags === 0);
  return isRead && /\.(?:[cm]?[jt]sx?|map)$|package\.json$|node_modules/u.test(String(path));
}

/** Even a copy of a function of `node:fs` calls the methods of this object. */
function fsBinding(): object {
  try {
    return builtIn('process').binding('fs');
  } catch {
    // Node's permission model denies it.
    return {};
  }
}

/** Refuses real input and output before it has an effect. */
export function ioPatches(current: CurrentServer): Patch[] {
  const functions = /^(?!constructor)[a-z]/u;
  const refused: [prefix: string, holder: object, names: RegExp][] = [
    ['fs.', builtIn('fs'), functions],
    ['fs.promises.', builtIn('fs/promises'), functions],
    [
      'fs.',
      fsBinding(),
      /^(?:open|\w+FileUtf8|copyFile|rename|unlink|rmSync|(?:mk|rm|read)dir|mkdtemp)$/u,
    ],
    ['net.', builtIn('net').Socket.prototype, /^connect$/u],
    ['server.', builtIn('net').Server.prototype, /^listen$/u],
    ['http.', builtIn('http'), /^(?:get|request)$/u],
    ['https.', builtIn('https'), /^(?:get|request)$/u],
    ['dgram.', builtIn('dgram'), /^createSocket$/u],
    ['dns.', builtIn('dns'), /^(?:lookup|resolve)/u],
    ['dns.promises.', builtIn('dns/promises'), /^(?:lookup|resolve)/u],
    ['child_process.', builtIn('child_process'), functions],
    ['', builtIn('worker_threads'), /^Worker$/u],
    ['crypto.subtle.', Object.getPrototypeOf(crypto.subtle), functions],
    ['process.', process, /^exit$/u],
    ['', globalThis, /^fetch$/u],
  ];
  return refused.flatMap(([prefix, holder, names]) =>
    redirect(current, holder, names, (call) => {
      if (isHarmless(call)) return call.callOriginal(call.args);
      throw call.server.refuseIo(prefix + call.name.replace('Utf8', 'Sync'));
    }),
  );
}

/** Names the input or output behind an async resource, for calls that no patch has seen. */
export function ioNameOf(type: string, resource: object): string | undefined {
  if (/^(?:FS|FILEHANDLE|STATWATCHER)/u.test(type)) return 'a call of node:fs';
  if (/^(?:TCP|UDP|PIPECONNECT|GETADDR|QUERYWRAP)/u.test(type)) return 'a network socket';
  if (/^(?:PROCESSWRAP|WORKER)$/u.test(type)) return 'a process or thread';
  if (type === 'MESSAGEPORT') return 'a MessagePort';
  // The synchronous variants create the same resources, but without a callback.
  if (type === 'ZLIB' && Reflect.get(resource, 'cb')) return 'an async call of node:zlib';
  return Reflect.get(resource, 'ondone') ? 'an async call of node:crypto' : undefined;
}
