import { describe, expect, it, onTestFinished } from 'vitest';
import { asked, eventually, openPair } from '../../../testing/contracts/transportPair.js';
import type { ForwardAnswer, Forwarded } from '../transport.js';
import { type TcpClientPort, tcpClientPort } from './nodeTcpClient.js';
import { loopback, pairOf } from './nodeTcpPair.fixture.js';

function ask(client: TcpClientPort): ForwardAnswer[] {
  const answers: ForwardAnswer[] = [];
  client.request(asked('command', Uint8Array.of(1)), (answer) => answers.push(answer));
  return answers;
}

describe('a client', () => {
  it('leaves a server that refuses, and still hears what that one answers', async () => {
    const pair = await pairOf();
    await openPair(pair);
    const refusing: Forwarded[] = [];
    const refuse = (request: Forwarded) => {
      if (request.kind === 'members') return;
      refusing.push(request);
      if (refusing.length > 1) request.answer({ type: 'notDone', reason: 'no leader' });
    };
    pair.a.clients$.subscribe(refuse);
    const servers = [pair.ports.a, pair.ports.b].map((port) => `${loopback}:${port}`);
    const client = tcpClientPort({ servers, cluster: 'contract', stayMs: 0, reconnectMinMs: 1 });
    onTestFinished(() => new Promise<void>((resolve) => client.close(resolve)));
    let taken = 0;
    pair.b.clients$.subscribe((request) => {
      if (request.kind === 'members') return;
      if (refusing.length === 0) request.answer({ type: 'notDone', reason: 'no leader' });
      else request.answer({ type: 'done', index: ++taken, bytes: request.bytes });
    });
    // It may begin with the other one, which refuses until it has been here.
    let first = ask(client);
    await eventually(() => {
      if (first[0]?.type === 'notDone') first = ask(client);
      return refusing.length === 1;
    }, 'a request waits at the server that refuses');
    expect(ask(client)).toEqual([]);
    await eventually(() => refusing.length === 2, 'the next one is refused');
    let next = ask(client);
    await eventually(() => {
      if (next[0]?.type === 'notDone') next = ask(client);
      return next[0]?.type === 'done';
    }, 'another server does it');
    expect(taken).toBeGreaterThan(0);
    refusing[0]!.answer({ type: 'done', index: 7, bytes: new Uint8Array(0) });
    await eventually(() => first.length === 1, 'the first one is answered');
    expect(first[0]).toMatchObject({ type: 'done', index: 7 });
  });
});
