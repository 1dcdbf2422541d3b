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
  it('switches away from a rejecting server, and still receives its pending responses', async () => {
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
    // The client may start with b, which rejects requests until a has received one.
    let first = ask(client);
    await eventually(() => {
      if (first[0]?.type === 'notDone') first = ask(client);
      return refusing.length === 1;
    }, 'a request is pending at the rejecting server');
    expect(ask(client)).toEqual([]);
    await eventually(() => refusing.length === 2, 'the next one is refused');
    let next = ask(client);
    await eventually(() => {
      if (next[0]?.type === 'notDone') next = ask(client);
      return next[0]?.type === 'done';
    }, 'the other server executes a request');
    expect(taken).toBeGreaterThan(0);
    refusing[0]!.answer({ type: 'done', index: 7, bytes: new Uint8Array(0) });
    await eventually(() => first.length === 1, 'the first one is answered');
    expect(first[0]).toMatchObject({ type: 'done', index: 7 });
  });
});
