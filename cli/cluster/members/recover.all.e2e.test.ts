import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { nodeDisk } from '../../../actors/store/nodeDisk.js';
import {
  bootstrapGroupFolder,
  groupFolder,
} from '../../../services/platform/host/nodeDataFolder.js';
import { CliError } from '../../cliError.js';
import { TempWorkspace } from '../../testSupport/commandRun.fixture.js';
import { type RecoverOptions, recover } from './recover.js';

const servers = { s1: 'h:1', s2: 'h:2', s3: 'h:3' };

let workspace: TempWorkspace;
let folder: string;

beforeEach(async () => {
  workspace = new TempWorkspace();
  folder = path.join(workspace.folder, 's1');
  await promisify(bootstrapGroupFolder)({ id: 's1', cluster: 'north', servers, folder });
});

afterEach(() => workspace.remove());

/** Runs `recover`, and returns its output and error message. */
async function runRecover(options: Partial<RecoverOptions> = {}) {
  const lines: string[] = [];
  const log = vi.spyOn(console, 'log').mockImplementation((line: string) => void lines.push(line));
  try {
    const refusal = await recover({ data: folder, ...options }).catch((error: Error) => error);
    if (refusal !== undefined) expect(refusal).toBeInstanceOf(CliError);
    return { text: lines.join('\n'), refusal: refusal?.message };
  } finally {
    log.mockRestore();
  }
}

const folderFiles = () =>
  readdirSync(folder).map((name) => [name, readFileSync(path.join(folder, name), 'latin1')]);

describe('raftchart recover', () => {
  it('reports the state and the possible loss, and changes nothing by default', async () => {
    const before = folderFiles();
    const { text, refusal } = await runRecover();
    for (const fact of [
      /^server s1 of cluster north, in .*s1$/mu,
      /^ {2}last written {2}2\d{3}-\d\d-\d\d \d\d:\d\d:\d\d UTC$/mu,
      /^ {2}members {7}s1, s2, s3$/mu,
      /^ {2}last entry {4}1, of term 1$/mu,
      /^- entries after 1 are lost/mu,
      /^- entry 1 will be committed/mu,
      /^- remove the old folders of s2 and s3/mu,
    ])
      expect(text).toMatch(fact);
    expect(refusal).toMatch(/^nothing was changed; .* --accept-loss$/u);
    expect(folderFiles()).toEqual(before);
  });

  it('applies to every group in the folder', async () => {
    const secondGroup = { id: 's1', cluster: 'north/2', servers, folder: groupFolder(folder, 2) };
    await promisify(bootstrapGroupFolder)(secondGroup);
    expect((await runRecover()).text).toContain('server s1 of cluster north/2, in');
    const { text } = await runRecover({ acceptLoss: true, json: true });
    expect(JSON.parse(text)).toMatchObject({
      cluster: 'north',
      isAlone: true,
      groups: [{ cluster: 'north/2', isAlone: true }],
    });
    expect((await runRecover()).text.match(/^s1 is the only member/gmu)).toHaveLength(2);
  });

  it('makes the server the only member, and is idempotent', async () => {
    for (const _time of ['first', 'second']) {
      const { text, refusal } = await runRecover({ acceptLoss: true });
      expect(refusal).toBe(undefined);
      expect(text).toContain('s1 is the only member. Start it as before');
    }
    expect((await runRecover()).text).toMatch(/^ {2}members {7}s1$/mu);
  });

  it('has a JSON form', async () => {
    const expected = { cluster: 'north', server: 's1', term: 1, lastIndex: 1, commitIndex: 0 };
    const first = await runRecover({ json: true });
    expect(JSON.parse(first.text)).toMatchObject({ ...expected, isAlone: false });
    expect(first.refusal).toContain('nothing was changed');
    const second = await runRecover({ json: true, acceptLoss: true });
    expect(JSON.parse(second.text)).toMatchObject({ ...expected, isAlone: true });
  });

  it('rejects a folder that is empty, in use or damaged, in one line', async () => {
    const emptyFolder = path.join(workspace.folder, 'nowhere');
    expect((await runRecover({ data: emptyFolder, acceptLoss: true })).refusal).toContain(
      'holds no server',
    );
    expect(readdirSync(workspace.folder)).toEqual(['s1']);
    mkdirSync(emptyFolder);
    expect((await runRecover({ data: emptyFolder })).refusal).toContain('holds no server');

    const release = await promisify(nodeDisk(folder).prepare.bind(nodeDisk(folder)))();
    expect((await runRecover({ acceptLoss: true })).refusal).toContain('a server is running on');
    await new Promise<void>((resolve) => release(resolve));

    const log = path.join(folder, 'wal-0000000001.log');
    const bytes = readFileSync(log);
    bytes[600]! ^= 1;
    writeFileSync(log, bytes);
    expect((await runRecover({ acceptLoss: true })).refusal).toMatch(
      /wal-0000000001\.log, byte \d+/u,
    );
  });
});
