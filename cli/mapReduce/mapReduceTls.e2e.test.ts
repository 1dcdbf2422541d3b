/** Jobs between machines: TLS, tokens and names, and what is said where they do not fit. */
import { readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePorts } from '../../actors/transport/nodeFreePorts.fixture.js';
import { authority } from '../../actors/transport/tcp/nodeTlsCertificates.fixture.js';
import { eventually } from '../../properties/support/eventually.js';
import { wordCount } from '../../services/mapReduce/apps/wordCount.js';
import { exampleNames, writeExampleTexts } from '../../services/mapReduce/exampleText.fixture.js';
import { outputs } from '../../services/mapReduce/outputs.fixture.js';
import { sequential } from '../../services/mapReduce/sequential.fixture.js';
import { Workplace } from '../commandRun.fixture.js';

const place = new Workplace();
const { folder } = place;
const [ours, theirs] = [authority('ours'), authority('theirs')];
let address = '';

function write(name: string, text: string): void {
  writeFileSync(path.join(folder, name), text);
}

/** Writes a certificate with its key, and answers the options that name them. */
function certified(name: string, { signer = ours, uris = [] as string[] } = {}): string[] {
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
  const own = ['--id=s1', `--servers=s1=${address}`, '--data=s1', '--found'];
  const tls = certified('s1', { uris: ['raftchart://main/s1'] });
  const server = place.run('mapreduce', 'serve', ...own, ...tls, '--client-token-file=token');
  await server.printed(/leads in term/u);
});
afterAll(() => place.remove());

describe('a cluster with TLS', () => {
  it('runs a job of who has a certificate, with workers that have the token', async () => {
    const token = ['--tls-ca=ca.pem', '--client-token-file=token'];
    const worker = place.run('mapreduce', 'worker', `--cluster=${address}`, ...token);
    await worker.printed(/Ctrl-C stops/u);
    const words = ['--app=wordCount', '--reduce=2', '--out=out', `--cluster=${address}`];
    const job = place.run('mapreduce', 'run', ...words, ...certified('client'), ...exampleNames);
    expect(`${job.stderr}${await job.ended}`).toBe('0');
    const out = path.join(folder, 'out');
    expect(outputs(out)).toEqual(await sequential(wordCount, folder, exampleNames));
    expect(readdirSync(out)).toHaveLength(2);
    worker.signal('SIGTERM');
    expect(`${worker.stderr}${await worker.ended}`).toBe('0');
  });

  it('has workers of a run of its own as well', async () => {
    const words = ['--app=wordCount', '--out=own', `--cluster=${address}`, '--workers=1'];
    const job = place.run('mapreduce', 'run', ...words, ...certified('client2'), 'grimm.txt');
    expect(`${job.stderr}${await job.ended}`).toBe('0');
    expect(readdirSync(path.join(folder, 'own'))).toHaveLength(10);
  });

  it.concurrent.each<[string, () => string[], RegExp]>([
    ['no certificate and no token', () => ['--tls-ca=ca.pem'], /certificate|token|refused/u],
    ['no TLS', () => [], /127\.0\.0\.1/u],
    [
      'a certificate of somebody else',
      () => certified('stranger', { signer: theirs }),
      /certificate/u,
    ],
    [
      'the name of another cluster',
      () => [...certified('lost'), '--cluster-name=north'],
      /cluster/u,
    ],
    ['a token that is not there', () => ['--client-token-file=none'], /token cannot be read/u],
    ['half a certificate', () => ['--tls-ca=ca.pem', '--tls-cert=s1.pem'], /--tls-key/u],
  ])('refuses a client with %s, in one line', async (_, words, line) => {
    const run = place.run('mapreduce', 'status', `--cluster=${address}`, ...words());
    expect([1, 2]).toContain(await run.ended);
    expect(run.stderr).toMatch(/^raftchart: [^\n]+\n$/u);
    expect(run.stderr).toMatch(line);
  });

  it.concurrent('has workers that cannot come in say why they wait', async () => {
    const wrong = ['--tls-ca=ca.pem', '--client-token-file=wrong'];
    const worker = place.run('mapreduce', 'worker', `--cluster=${address}`, ...wrong);
    await eventually(() => {
      expect(worker.stderr).toMatch(/^raftchart: [^\n]*token[^\n]*; trying on\n$/u);
    });
  });
});
