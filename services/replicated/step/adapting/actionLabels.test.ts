import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { actionLabelsOf } from './actionLabels.js';

function labelFor(params: object): unknown {
  return actionLabelsOf(createMachine({ id: 'm', entry: { type: 'notify', params } }))!['m'];
}

/** Like the clients of many services, it has resources that refer back to it. */
function serviceClient(onRead: () => void): object {
  const client: Record<string, object> = {};
  const counted = (target: object): object =>
    new Proxy(target, {
      ownKeys() {
        onRead();
        return Reflect.ownKeys(target);
      },
    });
  for (let n = 0; n < 50; n++) client[`resource${n}`] = counted({ client, path: `/${n}` });
  return client;
}

it('calls no getter in the params of an action', () => {
  const config = {
    get apiKey(): string {
      throw new Error('API_KEY is not set');
    },
  };
  expect(labelFor({ config, to: 'ann' })).not.toEqual(labelFor({ config, to: 'bob' }));
});

it('calls no method of an RPC client in the params of an action', () => {
  const calls: unknown[] = [];
  const client = new Proxy(() => {}, { get: (_, name) => async () => calls.push(name) });
  labelFor({ client });
  expect(calls).toEqual([]);
});

it('reads a bounded part of params with cyclic references', () => {
  let readCount = 0;
  labelFor(serviceClient(() => readCount++));
  expect(readCount).toBeLessThan(10_000);
});

it('tells params apart by their small fields, and ignores the bytes of a large file', () => {
  const client = serviceClient(() => {});
  const labelWith = (template: string, byte: number): unknown =>
    labelFor({ client, file: new Uint8Array(100_000).fill(byte), template });
  expect(labelWith('welcome', 1)).not.toEqual(labelWith('goodbye', 1));
  expect(labelWith('welcome', 1)).toEqual(labelWith('welcome', 2));
});
