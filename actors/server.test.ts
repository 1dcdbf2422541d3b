/** Tests the public server API. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { WatchedStore } from '../testSupport/harnesses/watchedStore.js';
import { ManualClock } from '../testSupport/manualClock.js';
import { fromReducer } from './applying/fromReducer.js';
import { type Codec, jsonCodec } from './applying/stateMachine.js';
import {
  bootstrapServer,
  createServer,
  internalsOf,
  type RaftEvent,
  type Server,
  type ServerOptions,
} from './server.js';
import { memoryStore } from './store/memoryStore.js';
import { memoryNetwork } from './transport/memoryTransport.js';

type Command = number | string | { readonly makes: 'nothing' | 'bigint' };

const counter = fromReducer({
  initial: 0,
  apply(total, command: Command): { state: number; result: unknown } {
    if (typeof command === 'string') throw new Error(`${command} is not a number`);
    if (typeof command === 'number') return { state: total + command, result: total + command };
    return { state: total + 1, result: command.makes === 'bigint' ? 1n : undefined };
  },
});

type Options = ServerOptions<Command, unknown, void, number>;

/** Bootstraps a single-server cluster on a manual clock. */
async function bootstrapped(options: Partial<Options> = {}) {
  const clock = new ManualClock();
  const defer = (run: () => void) => clock.defer(run);
  const store = new WatchedStore(memoryStore({ defer }));
  const transport = memoryNetwork({ defer }).transport('a');
  const { servers = { a: 'a' } } = options;
  const bootstrapOptions = { id: 'a', cluster: 'proof', servers, store };
  await runBootstrap(clock, bootstrapOptions);
  const defaults = { ...bootstrapOptions, stateMachine: counter, transport, clock };
  const server = createServer<Command, unknown, void, number>({ ...defaults, ...options });
  const wait = <T>(promise: Promise<T>) => waitFor(clock, promise);
  return { clock, store, founding: bootstrapOptions, server, wait };
}

/** Like `bootstrapped`, but also starts the server and waits until it leads. */
async function leading(options: Partial<Options> = {}) {
  const setup = await bootstrapped(options);
  await setup.wait(setup.server.start());
  setup.clock.advance(1_000);
  expect(setup.server.status().role).toBe('leader');
  return setup;
}

function runBootstrap(clock: ManualClock, bootstrapOptions: Parameters<typeof bootstrapServer>[0]) {
  return waitFor(clock, bootstrapServer(bootstrapOptions));
}

/** Advances the clock until the promise settles. */
async function waitFor<T>(clock: ManualClock, promise: Promise<T>): Promise<T> {
  const settled: true[] = [];
  const settle = () => void settled.push(true);
  promise.then(settle, settle);
  for (let turn = 0; settled.length === 0 && turn < 1_000; turn++) {
    clock.advance(10);
    await Promise.resolve();
  }
  return promise;
}

/** Proposes a command, and throws unless the server leads. */
function proposeAsLeader<R>(server: Server<Command, R, void, number>, command: Command) {
  const proposed = server.propose(command);
  if (!proposed.isLeader) throw new Error('it does not lead');
  return proposed;
}

describe('bootstrap', () => {
  it('is idempotent, and rejects another cluster’s store', async () => {
    const { clock, founding: bootstrapOptions, store } = await bootstrapped();
    expect(store.closed).toBe(1);
    await runBootstrap(clock, bootstrapOptions);
    const other = runBootstrap(clock, { ...bootstrapOptions, cluster: 'other' });
    await expect(other).rejects.toMatchObject({ name: 'RaftError', code: 'RAFT_WRONG_CLUSTER' });
    expect(store.closed).toBe(3);
  });

  it('is required before a server can start', async () => {
    const clock = new ManualClock();
    const store = memoryStore({ defer: (run) => clock.defer(run) });
    const { server } = await bootstrapped({ store, clock });
    await expect(waitFor(clock, server.start())).rejects.toMatchObject({
      code: 'RAFT_NOT_FOUNDED',
    });
  });
});

describe('a command', () => {
  it('resolves with its result', async () => {
    const { server, wait } = await leading();
    expect(await wait(server.execute(41))).toBe(41);
    expect(await wait(server.execute(1))).toBe(42);
    expect(await wait(server.query())).toBe(42);
    expect(await wait(server.execute({ makes: 'nothing' }))).toBeUndefined();
  });

  it('waits for a leader', async () => {
    const { server, wait } = await bootstrapped();
    const early = server.execute(1);
    await wait(server.start());
    expect(await wait(early)).toBe(1);
  });

  it('times out as notDone if there is no leader', async () => {
    const { server, wait } = await bootstrapped({ timeoutMs: 100 });
    const error = { name: 'RaftError', code: 'RAFT_TIMEOUT', outcome: 'notDone' };
    await expect(wait(server.execute(1))).rejects.toMatchObject(error);
  });

  it('has the server’s timeout if its own is undefined', async () => {
    const { server, wait } = await bootstrapped({ timeoutMs: 100 });
    await expect(wait(server.execute(1, { timeoutMs: undefined }))).rejects.toThrow('100 ms');
  });

  it('is rejected before sending if it is too large', async () => {
    const { server, wait } = await leading({ commandBytesMax: 10 });
    const { lastIndex } = server.status();
    const tooLarge = '12345678901';
    const error = { code: 'RAFT_TOO_LARGE', outcome: 'notDone' };
    await expect(wait(server.execute(tooLarge))).rejects.toMatchObject(error);
    await expect(server.execute(tooLarge)).rejects.toThrow('13 bytes');
    expect(() => server.propose(tooLarge)).toThrow(expect.objectContaining(error));
    expect(server.status().lastIndex).toBe(lastIndex);
  });

  it('rejects with the state machine’s error', async () => {
    const { server, wait } = await leading();
    await expect(wait(server.execute('one'))).rejects.toMatchObject({
      code: 'RAFT_APPLY_THREW',
      message: 'one is not a number',
    });
    const { outcome } = proposeAsLeader(server, 'two');
    const error = { code: 'RAFT_APPLY_THREW', cause: new Error('two is not a number') };
    expect(await wait(outcome)).toMatchObject({ type: 'threw', error });
    expect(await wait(server.query())).toBe(0);
  });

  it('takes effect even if its result cannot be encoded', async () => {
    const { server, wait } = await leading();
    const execution = wait(server.execute({ makes: 'bigint' }));
    await expect(execution).rejects.toMatchObject({ code: 'RAFT_APPLY_THREW', outcome: 'done' });
    await expect(execution).rejects.toThrow('BigInt');
    expect(await wait(server.query())).toBe(1);
  });

  it('rejects if its result cannot be decoded, without affecting later commands', async () => {
    const codec: Codec = {
      encode: (value) => jsonCodec.encode(value),
      decode(bytes) {
        const value = jsonCodec.decode(bytes);
        if (value === 13) throw new Error('unlucky');
        return value;
      },
    };
    const { server, wait } = await leading({ codec });
    await wait(server.execute(6));
    await expect(wait(server.execute(7))).rejects.toThrow('unlucky');
    expect(await wait(server.execute(1))).toBe(14);
  });
});

describe('a proposal', () => {
  it('returns its index synchronously, and settles later', async () => {
    const { server, wait } = await leading();
    const first = proposeAsLeader(server, 1);
    const second = proposeAsLeader(server, 2);
    expect([first.index, second.index]).toEqual([3, 4]);
    expect(await wait(second.outcome)).toEqual({ type: 'done', index: 4, value: 3 });
    expect(await wait(first.outcome)).toEqual({ type: 'done', index: 3, value: 1 });
  });

  it('returns the term and the known leader on a follower', async () => {
    const { server, wait } = await bootstrapped({ servers: { a: 'a', b: 'b' } });
    await wait(server.start());
    expect(server.propose(1)).toEqual({ isLeader: false, term: 1, leaderId: undefined });
  });

  it('throws if the leader is overloaded', async () => {
    const limits = { commandBytesMax: 20, settings: { uncommittedBytesMax: 20 } };
    const { server, wait, store } = await leading(limits);
    const { outcome } = proposeAsLeader(server, '0123456789abcdefgh'); // 20 bytes with its quotes
    const error = { name: 'RaftError', code: 'RAFT_OVERLOADED', outcome: 'notDone' };
    expect(() => server.propose(1)).toThrow(expect.objectContaining(error));
    expect(await wait(outcome)).toMatchObject({ type: 'threw' });
    expect(await wait(proposeAsLeader(server, 1).outcome)).toMatchObject({ type: 'done' });
    store.reportFreeSpace(false);
    expect(() => server.propose(1)).toThrow(expect.objectContaining(error));
  });

  it('resolves as unknown when the server stops', async () => {
    const { server, wait } = await leading();
    const { outcome } = proposeAsLeader(server, 1);
    await wait(server.stop());
    const error = { code: 'RAFT_STOPPED', outcome: 'unknown' };
    expect(await outcome).toMatchObject({ type: 'unknown', error });
  });
});

describe('a server', () => {
  it('rejects contradictory limits, and names both', async () => {
    const limits = { commandBytesMax: 21, settings: { uncommittedBytesMax: 20 } };
    await expect(bootstrapped(limits)).rejects.toThrow(
      expect.objectContaining({
        name: 'RangeError',
        message: expect.stringMatching(/commandBytesMax: 21 .*uncommittedBytesMax, 20/u),
      }),
    );
  });

  it('stops once, however often stop is called', async () => {
    const { server, wait, store, clock } = await leading();
    await wait(Promise.all([server.stop(), server.stop(), server[Symbol.asyncDispose]()]));
    expect(store.closed).toBe(2); // the bootstrap closed it first
    expect([clock.timers, clock.deferred]).toEqual([0, 0]);
    expect(server.status().role).toBe('stopped');
    await expect(server.execute(1)).rejects.toMatchObject({
      code: 'RAFT_STOPPED',
      outcome: 'notDone',
    });
  });

  it('serves local reads, even after it has stopped', async () => {
    const { server, wait } = await leading();
    await wait(server.execute(41));
    expect(await server.query(undefined, { consistency: 'local' })).toBe(41);
    await wait(server.stop());
    expect(await server.query(undefined, { consistency: 'local' })).toBe(41);
    await expect(wait(server.query())).rejects.toMatchObject({ code: 'RAFT_STOPPED' });
  });

  it('emits events until it stops', async () => {
    const { server, wait } = await bootstrapped();
    const events: RaftEvent[] = [];
    const collecting = (async () => {
      for await (const event of server.events$) events.push(event);
    })();
    await wait(server.start());
    await wait(server.execute(1));
    await wait(server.stop());
    await collecting;
    const names = events.map((event) =>
      event.type === 'changed' ? event.status.role : event.type,
    );
    expect(names).toEqual(['electionStarted', 'candidate', 'electionWon', 'leader', 'stopped']);
  });

  it('emits applied entries until it stops', async () => {
    const { server, wait } = await bootstrapped();
    const applied: unknown[][] = [];
    const collecting = (async () => {
      for await (const { entry, outcome } of server.applied$) applied.push([entry.kind, outcome]);
    })();
    await wait(server.start());
    await wait(server.execute(42));
    await wait(server.stop());
    await collecting;
    const bytes = jsonCodec.encode(42);
    expect(applied).toEqual([
      ['configuration', { type: 'done', index: 1, value: undefined }],
      ['noOp', { type: 'done', index: 2, value: undefined }],
      ['openSession', { type: 'done', index: 3, value: undefined }],
      ['command', { type: 'answered', answer: { index: 4, threw: false, bytes } }],
    ]);
  });

  it('emits its failure, and then rejects requests immediately', async () => {
    const { server, wait, store, clock } = await leading();
    const events: RaftEvent[] = [];
    server.events$.subscribe((event) => events.push(event));
    await wait(server.execute(1));
    const pending = server.execute(1);
    store.fail('the disk failed');
    await expect(wait(pending)).rejects.toMatchObject({ outcome: 'unknown' });
    expect(events.at(-1)).toEqual({ type: 'failed', error: new Error('the disk failed') });
    const rejection = { code: 'RAFT_STOPPED', outcome: 'notDone' };
    await expect(server.execute(1)).rejects.toMatchObject(rejection);
    expect(clock.timers).toBe(0);
  });

  it('prints its failure, and sets the exit code unless the program stops it', async () => {
    const printed = vi.spyOn(console, 'error').mockImplementation(() => {});
    onTestFinished(() => printed.mockRestore());
    const exitCodeWhenIdle = () => {
      process.emit('beforeExit', 0);
      const { exitCode } = process;
      process.exitCode = undefined;
      return exitCode;
    };
    const { server, wait, store } = await leading();
    const pending = server.execute(1);
    store.fail('the disk failed');
    await expect(wait(pending)).rejects.toThrow('stopped');
    const label = 'The raftchart server a of proof has stopped:';
    expect(printed.mock.calls).toEqual([[label, new Error('the disk failed')]]);
    expect(exitCodeWhenIdle()).toBe(1);
    await wait(server.stop());
    expect(exitCodeWhenIdle()).toBeUndefined();
  });
});

describe('the failure of a server', () => {
  it.each(['is stopped', 'is replaced', 'was being stopped'])(
    'leaves the exit code alone if it %s',
    async (handling) => {
      const printed = vi.spyOn(console, 'error').mockImplementation(() => {});
      onTestFinished(() => printed.mockRestore());
      const { server, store, clock, wait } = await leading();
      const listeners = process.listeners('beforeExit');
      const close = store.close.bind(store);
      store.close = (done) => clock.defer(() => close(done));
      store.fail('the disk failed');
      if (handling !== 'was being stopped') clock.settle();
      await (handling === 'is replaced' ? leading() : wait(server.stop()));
      expect(process.listeners('beforeExit')).toEqual(listeners);
      const report = [expect.stringContaining('a of proof'), new Error('the disk failed')];
      expect(printed.mock.calls).toEqual(handling === 'was being stopped' ? [] : [report]);
    },
  );
});

it('an aborted call rejects with the reason of its signal, even on a stopped server', async () => {
  const { server, wait } = await leading();
  await wait(server.stop());
  const signal = AbortSignal.abort(new Error('too late'));
  await expect(server.query(undefined, { consistency: 'local', signal })).rejects.toThrow(
    'too late',
  );
  await expect(server.changeMembers({}, { signal })).rejects.toThrow('too late');
});

it('a server reports its steps to an inspector', async () => {
  const inspect = vi.fn();
  await leading({ inspect });
  expect(inspect.mock.lastCall).toMatchObject([{ snapshot: { value: { leader: 'serving' } } }]);
});

it('a finished operation leaves no subscription', async () => {
  const { server, wait } = await leading();
  const subscribe = vi.spyOn(internalsOf(server).actor.events$, 'subscribe');
  await wait(server.takeSnapshot());
  expect(subscribe.mock.results.map(({ value }) => value.closed)).toEqual([true]);
});
