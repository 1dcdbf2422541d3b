/** `result` behaves alike on every kind of connection. */
import { expect, it } from 'vitest';
import { connectionKinds, type OpenConnection } from '../testSupport/connectionKinds.fixture.js';
import { errands } from '../testSupport/errands.fixture.js';

it.each(Object.entries(connectionKinds))(
  'result waits for each kind of end through %s',
  async (_, open) => {
    const { connection, settled = (promise) => promise }: OpenConnection = await open(errands);
    const errand = (key: string) => errands.actor(connection, 'errand', key);
    const scenario = async (): Promise<void> => {
      await expect(errand('a').result()).rejects.toMatchObject({ reason: 'missing' });
      const brief = errands.actor(connection, 'brief', 'a');
      await brief.start({ input: { name: 'brief', afterMs: 1 }, timeoutMs: 30_000 });
      expect((await brief.result()).output).toBe('brief');

      for (const name of ['a', 'b', 'c']) await errand(name).start({ input: { name } });
      const outcomes = Promise.allSettled(['a', 'b', 'c'].map((key) => errand(key).result()));
      await expect(errand('a').result({ timeoutMs: 20 })).rejects.toMatchObject({
        code: 'RAFT_TIMEOUT',
      });
      await errand('a').execute({ type: 'finish' });
      await errand('b').execute({ type: 'break' });
      await errand('c').forget();
      expect(await outcomes).toMatchObject([
        { value: { status: 'done', output: 'a' } },
        { reason: { reason: 'failed', cause: { message: expect.stringContaining('it broke') } } },
        { reason: { reason: 'missing' } },
      ]);
    };
    await settled(scenario());
    const last = errand('d');
    await settled(last.start({ input: { name: 'd' } }));
    const stopped = last.result().catch((error: unknown) => error);
    await connection.stop();
    expect(await stopped).toMatchObject({ code: 'RAFT_STOPPED' });
  },
);
