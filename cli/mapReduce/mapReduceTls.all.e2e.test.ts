/** Tests jobs over TLS, and the errors for wrong certificates, tokens and cluster names. */
import { readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createAuthority } from '../../actors/testSupport/nodeTlsCertificates.fixture.js';
import { wordCount } from '../../services/mapReduce/apps/wordCount.js';
import {
  exampleNames,
  writeExampleTexts,
} from '../../services/mapReduce/testSupport/exampleText.fixture.js';
import { readOutputs } from '../../services/mapReduce/testSupport/outputs.fixture.js';
import { runSequentially } from '../../services/mapReduce/testSupport/sequential.fixture.js';
import { eventually } from '../../testSupport/eventually.js';
import { freePorts } from '../freePorts.js';
import { TempWorkspace } from '../testSupport/commandRun.fixture.js';

const workplace = new TempWorkspace();
const { folder } = workplace;
const [ours, theirs] = [createAuthority('ours'), createAuthority('theirs')];
let address = '';

function write(name: string, text: string): void {
  writeFileSync(path.join(folder, name), text);
}

/** Writes a certificate and its key, and returns the options that refer to them. */
function certificateArgs(name: string, { signer = ours, uris = [] as string[] } = {}): string[] {
  const { cert, key } = signer.issue({ uris });
  write(`${name}.pem`, cert);
  write(`${name}.key`, key);
  return ['--tls-ca=ca.pem', `--tls-cert=${name}.pem`, `--tls-key=${name}.key`];
}

beforeAll(async () => {
  writeExampleTexts(folder);
  write('ca.pem', ours.cert);
  write('token', 'open sesame\n');
  write('wrong', 'open barley\n');
  const [port] = await freePorts(1);
  address = `127.0.0.1:${port}`;
  const serverArgs = ['--id=s1', `--servers=s1=${address}`, '--data=s1', '--bootstrap'];
  const tls = certificateArgs('s1', { uris: ['raftchart://main/s1'] });
  const server = workplace.run(
    'mapreduce',
    'serve',
    ...serverArgs,
    ...tls,
    '--client-token-file=token',
  );
  await server.printed(/up; Ctrl-C/u);
});
afterAll(() => workplace.remove());

describe('a cluster with TLS', () => {
  it('runs a job from a client with a certificate, on workers with the token', async () => {
    const token = ['--tls-ca=ca.pem', '--client-token-file=token'];
    const worker = workplace.run('mapreduce', 'worker', `--cluster=${address}`, ...token);
    await worker.printed(/Ctrl-C stops/u);
    const args = ['--app=wordCount', '--reduce=2', '--out=out', `--cluster=${address}`];
    const job = workplace.run(
      'mapreduce',
      'run',
      ...args,
      ...certificateArgs('client'),
      ...exampleNames,
    );
    expect(`${job.stderr}${await job.ended}`).toBe('0');
    const out = path.join(folder, 'out');
    expect(readOutputs(out)).toEqual(await runSequentially(wordCount, folder, exampleNames));
    expect(readdirSync(out)).toHaveLength(2);
    worker.signal('SIGTERM');
    expect(`${worker.stderr}${await worker.ended}`).toBe('0');
  });

  it('runs a job on workers that the submitter starts', async () => {
    const args = ['--app=wordCount', '--out=own', `--cluster=${address}`, '--workers=1'];
    const job = workplace.run(
      'mapreduce',
      'run',
      ...args,
      ...certificateArgs('client2'),
      'grimm.txt',
    );
    expect(`${job.stderr}${await job.ended}`).toBe('0');
    expect(readdirSync(path.join(folder, 'own'))).toHaveLength(10);
  });

  it.concurrent.each<[string, () => string[], RegExp]>([
    ['no certificate and no token', () => ['--tls-ca=ca.pem'], /certificate|token|refused/u],
    ['no TLS', () => [], /127\.0\.0\.1/u],
    [
      'a certificate from another authority',
      () => certificateArgs('stranger', { signer: theirs }),
      /certificate/u,
    ],
    [
      'the name of another cluster',
      () => [...certificateArgs('lost'), '--cluster-name=north'],
      /cluster/u,
    ],
    ['a missing token file', () => ['--client-token-file=none'], /token cannot be read/u],
    ['a certificate without its key', () => ['--tls-ca=ca.pem', '--tls-cert=s1.pem'], /--tls-key/u],
  ])('rejects a client with %s, in one line', async (_, args, line) => {
    const run = workplace.run('mapreduce', 'status', `--cluster=${address}`, ...args());
    expect([1, 2]).toContain(await run.ended);
    expect(run.stderr).toMatch(/^raftchart: [^\n]+\n$/u);
    expect(run.stderr).toMatch(line);
  });

  it.concurrent('has rejected workers report why they are waiting', async () => {
    const wrongTokenArgs = ['--tls-ca=ca.pem', '--client-token-file=wrong'];
    const worker = workplace.run('mapreduce', 'worker', `--cluster=${address}`, ...wrongTokenArgs);
    await eventually(() => {
      expect(worker.stderr).toMatch(/^raftchart: [^\n]*token[^\n]*; retrying\n$/u);
    });
  });
});
