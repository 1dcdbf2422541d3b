import fs from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';
import {
  errorWith,
  failListening,
  spyOnBuiltin,
  temporaryFolder,
} from '../testSupport/nodeBuiltins.fixture.js';
import { createLockSocket } from './nodeLockSocket.js';

describe.runIf(process.platform === 'linux')('a lock socket', () => {
  it('excludes a second one, and leaves nothing open when it is removed', async () => {
    const folder = temporaryFolder();
    const [servers, handles] = [
      spyOnBuiltin(net, 'createServer'),
      spyOnBuiltin(fs.promises, 'open'),
    ];
    const remove = await createLockSocket(folder);
    expect(await createLockSocket(folder)).toBeUndefined();
    const [server, prober] = [servers.mock.results[0]!.value, new PassThrough()];
    server.emit('connection', prober);
    expect(String(prober.read())).toBe('held');
    expect(() => prober.emit('error', errorWith('EPIPE'))).not.toThrow();
    await remove!();
    const { fd } = await handles.mock.results[0]!.value;
    expect([fs.readdirSync(folder), server.listening, fd]).toEqual([[], false, -1]);
  });

  const rivals = { lower: `lock.${'0'.repeat(16)}`, higher: `lock.${'f'.repeat(16)}` };

  it.each([
    ['higher', 'held', false],
    ['higher', 'timeout', false],
    ['higher', 'EAGAIN', false],
    ['lower', 'wanted', false],
    ['lower', 'ECONNREFUSED', true],
    ['lower', 'ENOENT', true],
    ['higher', 'wanted held', false],
    ['higher', 'ECONNRESET ENOENT', true],
  ] as const)(
    'meets a %s name whose probes give "%s", and wins: %s',
    async (rival, script, wins) => {
      const [folder, outcomes] = [temporaryFolder(), script.split(' ')];
      fs.writeFileSync(join(folder, rivals[rival]), '');
      const pause = spyOnBuiltin(globalThis, 'setTimeout');
      let probeCount = 0;
      const connect = spyOnBuiltin(net, 'connect', () => {
        const [socket, outcome] = [new PassThrough(), outcomes[probeCount++]!];
        if (outcome.startsWith('E')) socket.destroy(errorWith(outcome));
        else if (outcome !== 'timeout') socket.end(outcome);
        const setTimeout = (_ms: number, run: () => void) =>
          outcome === 'timeout' && setImmediate(run);
        return Object.assign(socket, { setTimeout });
      });
      const remove = await createLockSocket(folder);
      await remove?.();
      expect([remove !== undefined, fs.readdirSync(folder)]).toEqual([
        wins,
        wins ? [] : [rivals[rival]],
      ]);
      expect(connect.mock.results.map(({ value }) => value.destroyed)).toEqual(
        outcomes.map(() => true),
      );
      expect(pause.mock.calls.length).toBeGreaterThanOrEqual(outcomes.length - 1);
    },
  );

  it.each([
    ['EACCES', 'it belongs to another user'],
    ['EMFILE', 'its socket reports EMFILE'],
  ])('is refused if a probe fails with %s, and closes the folder', async (code, cause) => {
    const [folder, handles] = [temporaryFolder(), spyOnBuiltin(fs.promises, 'open')];
    fs.writeFileSync(join(folder, rivals.lower), '');
    spyOnBuiltin(net, 'connect', () => new net.Socket().destroy(errorWith(code)));
    await expect(createLockSocket(folder)).rejects.toMatchObject({
      code: 'RAFT_STORE_LOCKED',
      message:
        `cannot verify the lock of ${folder}: ${cause}; ` +
        `if no server is running on that folder, remove ${join(folder, rivals.lower)}`,
    });
    const { fd } = await handles.mock.results[0]!.value;
    expect([fs.readdirSync(folder), fd]).toEqual([[rivals.lower], -1]);
  });

  describe('on a file system without sockets', () => {
    /** Returns a folder with the marker of a dead process, after `edit` has changed its name. */
    async function folderWithMarker(edit: (name: string) => string): Promise<string> {
      failListening((path) => !path.startsWith('\0'), 'EPERM');
      const folder = temporaryFolder();
      const remove = await createLockSocket(folder);
      const [name] = fs.readdirSync(folder);
      expect(await createLockSocket(folder)).toBeUndefined();
      await remove!();
      fs.writeFileSync(join(folder, edit(name!)), '');
      return folder;
    }

    it.each([
      ['this namespace', (name: string) => name],
      ['another boot', (name: string) => name.replace(/[^.]+\.\d+$/u, '0-0.1')],
    ])('has one holder, and replaces a stale marker of %s', async (_, edit) => {
      const folder = await folderWithMarker(edit);
      await (await createLockSocket(folder))!();
      expect(fs.readdirSync(folder)).toEqual([]);
    });

    it('is refused until the marker of another container is removed', async () => {
      const folder = await folderWithMarker((name) => name.replace(/\d+$/u, '1'));
      const marker = join(folder, fs.readdirSync(folder)[0]!);
      const attempt = createLockSocket(folder);
      await expect(attempt).rejects.toThrow('another container took it');
      await expect(attempt).rejects.toThrow(`remove ${marker}`);
      fs.rmSync(marker);
      await (await createLockSocket(folder))!();
    });
  });
});
