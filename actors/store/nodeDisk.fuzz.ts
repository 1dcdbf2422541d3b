/**
 * Node's disk on a modelled `node:fs`, whose calls fail or transfer only some bytes. A success must
 * be durable and complete, an error must reach the caller, and no descriptor may leak.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { dirname } from 'node:path';
import { holds, same } from '../../properties/evidence/searches/components/checks.js';
import {
  drawBytes,
  errorWith,
  ignore,
  takeSteps,
} from '../../properties/evidence/searches/components/draws.js';
import type { Dice } from '../../testSupport/runs/dice.js';
import { concatChunks } from '../wire/bytes.js';
import type { DiskFile, Done, GrowingFile, Release } from './disk.js';
import { nodeDisk } from './nodeDisk.js';

const folder = '/modelled/data';
/** A file or a folder. It is dirty if a power failure could undo a change. */
interface Inode {
  bytes: Uint8Array;
  isDirty: boolean;
}

function patched(bytes: Uint8Array, offset: number, part: Uint8Array): Uint8Array {
  const result = concatChunks([bytes], Math.max(bytes.length, offset + part.length));
  result.set(part, offset);
  return result;
}

function modelFileSystem(dice: Dice) {
  const inodes = new Map<string, Inode>([['/', { bytes: new Uint8Array(), isDirty: false }]]);
  const descriptors = new Map<number, { inode: Inode; flags: number }>();
  const state = { odds: 0, faults: [] as string[], queue: [] as (() => void)[] };
  const [{ O_DSYNC, O_DIRECT }, type] = [fs.constants, dice.pick([0xef53, 0xef53, 0x6969])];
  let lastDescriptor = 1e6;
  const fail = (code: string): never => {
    throw errorWith(code);
  };
  const find = (path: string): Inode => inodes.get(path) ?? fail('ENOENT');
  const link = (path: string, inode: Inode = { bytes: new Uint8Array(), isDirty: false }): void => {
    find(dirname(path)).isDirty = true;
    inodes.set(path, inode);
  };
  const unlink = (path: string): void => {
    link(path, find(path));
    inodes.delete(path);
  };
  const statOf = ({ bytes }: Inode) => ({ size: bytes.length, isDirectory: () => true });
  const someOf = (length: number) => (length > 1 && dice.oneIn(6) ? length >> 1 : length);
  const sync = (fd: number) => void (descriptors.get(fd)!.inode.isDirty = false);
  const calls = {
    unlink,
    fsync: sync,
    fdatasync: sync,
    mkdir: (path: string) => (inodes.has(path) ? fail('EEXIST') : link(path)),
    stat: (path: string) => statOf(find(path)),
    fstat: (fd: number) => statOf(descriptors.get(fd)!.inode),
    statfs: () => ({ type }),
    readdir: () => [...inodes.keys()].flatMap((path) => path.split('/')[3] ?? []),
    close: (fd: number) => holds('a descriptor is closed once', descriptors.delete(fd)),
    open(path: string, flags: string | number) {
      if (flags === 'wx' && inodes.has(path)) fail('EEXIST');
      if (flags === 'wx' || flags === 'w') link(path);
      descriptors.set(++lastDescriptor, { inode: find(path), flags: Number(flags) });
      return lastDescriptor;
    },
    rename(from: string, to: string) {
      holds('a file is durable before it is renamed', !find(from).isDirty);
      link(to, find(from));
      unlink(from);
    },
    read(fd: number, buffer: Uint8Array, start: number, length: number, at: number) {
      const part = descriptors.get(fd)!.inode.bytes.subarray(at, at + someOf(length));
      buffer.set(part, start);
      return part.length;
    },
    write(fd: number, buffer: Uint8Array, start: number, length: number, at: number) {
      const [{ inode, flags }, count] = [descriptors.get(fd)!, someOf(length)];
      if (flags & O_DIRECT && dice.oneIn(20)) fail('EINVAL');
      inode.bytes = patched(inode.bytes, at, buffer.subarray(start, start + count));
      inode.isDirty ||= !(flags & O_DSYNC);
      return count;
    },
  };
  const withCallback =
    (name: string, call: (...args: never[]) => unknown) =>
    (...args: unknown[]) =>
      state.queue.push(() => {
        const done = args.pop() as (error: unknown, result?: unknown) => void;
        let result: unknown;
        try {
          if (
            name !== 'close' &&
            state.odds > 0 &&
            dice.oneIn(state.odds) &&
            state.faults.push(name)
          )
            fail('EIO');
          result = call(...(args as never[]));
        } catch (error) {
          if (!Object.hasOwn(error as Error, 'code')) throw error;
          return done(error);
        }
        done(null, result);
      });
  const functions = {
    ...Object.fromEntries(
      Object.entries(calls).map(([name, it]) => [name, withCallback(name, it)]),
    ),
    unlinkSync: (path: string) => inodes.delete(path) || fail('ENOENT'),
    openSync(path: string) {
      const inode = { bytes: new Uint8Array(), isDirty: false };
      inodes.set(path, inode);
      descriptors.set(++lastDescriptor, { inode, flags: 0 });
      return lastDescriptor;
    },
    closeSync: calls.close,
    statSync: (path: string) => ({ ino: find(path) }),
    fstatSync: (fd: number) => ({ ino: (descriptors.get(fd) ?? fail('EBADF')).inode }),
    linkSync: (from: string, to: string) =>
      inodes.has(to) ? fail('EEXIST') : inodes.set(to, find(from)),
    readFileSync: (path: string) => Buffer.from(find(path).bytes).toString(),
    writeFileSync: (file: string | number, text: string) =>
      typeof file === 'number'
        ? Object.assign(descriptors.get(file)!.inode, { bytes: Buffer.from(text) })
        : inodes.set(file, { bytes: Buffer.from(text), isDirty: false }),
  };
  return { inodes, descriptors, state, functions };
}

export function playFileFaults(dice: Dice): void {
  const model = modelFileSystem(dice);
  const original = Object.fromEntries(
    Object.keys(model.functions).map((name) => [name, Reflect.get(fs, name)]),
  );
  const { platform, kill } = Object.getOwnPropertyDescriptors(process);
  Object.assign(fs, model.functions);
  syncBuiltinESMExports();
  try {
    useDisk(dice, model);
  } finally {
    Object.defineProperties(process, { platform, kill });
    Object.assign(fs, original);
    syncBuiltinESMExports();
  }
}

function useDisk(
  dice: Dice,
  { inodes, descriptors, state, functions }: ReturnType<typeof modelFileSystem>,
): void {
  const [disk, { platform }] = [nodeDisk(folder, ignore), process];
  const inodeOf = (name: string) => inodes.get(`${folder}/${name}`);
  /** Returns the result of a success. `code` is the error that is due without a fault. */
  const call = <T = void>(
    start: (done: Done<T>) => void,
    code: string | false = false,
  ): [T] | undefined => {
    const outcomes: [NodeJS.ErrnoException | undefined, T][] = [];
    state.faults = [];
    start((error, result) => outcomes.push([error, result]));
    while (state.queue.length > 0) state.queue.shift()!();
    same('an operation calls back once', outcomes.length, 1);
    const [error, result] = outcomes[0]!;
    if (state.faults.some((name) => /write|sync|rename|mkdir/u.test(name)))
      same('a failed write is reported', error?.code, 'EIO');
    else if (error?.code !== 'EIO') same('the outcome', error?.code ?? false, code);
    return error ? undefined : [result];
  };
  const checkDurable = (name: string, bytes: Uint8Array | undefined): void =>
    same(
      'a success is durable',
      [inodeOf(name), inodes.get(folder)!.isDirty],
      [bytes && { bytes, isDirty: false }, false],
    );
  const drawName = () => dice.pick(['a', 'b']);
  const draw = () => drawBytes(dice, [1, 100, 4_096, 5_000]);
  const writeTo = ([file]: DiskFile[] = []): void => {
    if (file === undefined) return;
    let [offset, { bytes: expected }] = [0, inodeOf(file.name)!];
    for (const bytes of dice.list(1, 6, draw)) {
      if (dice.oneIn(3)) offset = dice.pick([0, 4_095, 4_096, dice.between(0, 20_000)]);
      if (!call((done) => file.write(offset, bytes, done)) || !call((done) => file.sync(done)))
        break;
      checkDurable(file.name, (expected = patched(expected, offset, bytes)));
      offset += bytes.length;
    }
    call((done) => file.close(done));
  };
  /** Locks as on a system without abstract sockets, where a file names the owner's process. */
  const lock = (owner = dice.pick(['none', 'alive', 'EPERM', 'ESRCH', 'own', 'empty'])): void => {
    const kill = (): void => {
      if (owner.startsWith('E')) throw errorWith(owner);
    };
    Object.defineProperties(process, { platform: { value: 'darwin' }, kill: { value: kill } });
    if (owner !== 'none')
      functions.writeFileSync(
        `${folder}/lock`,
        owner === 'empty' ? '' : `${process.pid + Number(owner !== 'own')}`,
      );
    const prepare = (isHeld: boolean) =>
      call<Release>((done) => disk.prepare(done), isHeld && 'RAFT_STORE_LOCKED');
    for (const release of prepare(owner === 'alive' || owner === 'EPERM') ?? []) {
      try {
        prepare(true);
        const actual = Number.parseInt(functions.readFileSync(`${folder}/lock`), 10);
        same('a lock names its owner', actual, process.pid);
      } finally {
        state.odds = 0;
        call((done) => release(() => release(() => done(undefined))));
      }
      same(
        'a released lock is gone',
        [...inodes.keys()].filter((it) => it.includes('lock')),
        [],
      );
    }
    inodes.delete(`${folder}/lock`);
    Object.defineProperty(process, 'platform', { value: platform });
  };
  state.odds = dice.pick([0, 0, 9]);
  lock('none');
  if (state.faults.length > 0) return;
  const rule = 'a new folder is durable';
  holds(rule, !inodes.get('/')!.isDirty && !inodes.get(dirname(folder))!.isDirty);
  const verify = (): void => {
    same('no descriptor leaks', descriptors.size, 0);
    for (const [path, inode] of inodes)
      if (inode.isDirty && dirname(path) === folder) inodes.delete(path);
    state.odds = dice.pick([0, 6, 20]);
  };
  takeSteps(dice, 20, verify, {
    lock,
    open: (name = drawName()) =>
      writeTo(call<DiskFile>((done) => disk.open(name, done), !inodeOf(name) && 'ENOENT')),
    remove(name = drawName()) {
      call((done) => disk.remove(name, done), !inodeOf(name) && 'ENOENT');
      if (state.faults.length === 0) checkDurable(name, undefined);
    },
    replace: (name = drawName(), bytes = draw()) =>
      call((done) => disk.replace(name, bytes, done)) && checkDurable(name, bytes),
    read(name = drawName()) {
      for (const bytes of call<Uint8Array>(
        (done) => disk.read(name, done),
        !inodeOf(name) && 'ENOENT',
      ) ?? [])
        same('a file is read whole', bytes, inodeOf(name)!.bytes);
      for (const names of call<readonly string[]>((done) => disk.list(done)) ?? [])
        same('a file is listed', names.includes(name), !!inodeOf(name));
    },
    create(name = drawName(), size = dice.pick([2_048, 16_384, 21_000])) {
      const before = inodeOf(name);
      const created = call<DiskFile>((done) => disk.create(name, size, done), !!before && 'EEXIST');
      if (created) checkDurable(name, new Uint8Array(size));
      else if (!state.faults.includes('unlink'))
        same('a failed creation changes nothing', inodeOf(name), before);
      writeTo(created);
    },
    grow(name = drawName(), parts = dice.list(0, 3, draw)) {
      const [file] = call<GrowingFile>((done) => disk.grow('part', done)) ?? [];
      if (file === undefined) return;
      if (!parts.every((bytes) => call((done) => file.write(bytes, done))))
        call((done) => file.abandon(() => done(undefined)));
      else if (call((done) => file.commit(name, done))) checkDurable(name, concatChunks(parts));
      const actual = inodes.delete(`${folder}/part`);
      same('a temporary file is removed', actual, state.faults.includes('unlink'));
    },
  });
}
