/** The service that Restate calls. Its argument is the port on which it listens. */
import { createServer } from 'node:http2';
import { increment, nextStateOf, type StoredState, type Turn, turnstile } from '../charts.js';
import { requireRival } from './system.js';

const { createEndpointHandler, object, workflow } = requireRival('@restatedev/restate-sdk');

function read(context: any): Promise<StoredState | undefined> {
  return context.get('state');
}

async function send(context: any, event: Turn): Promise<StoredState> {
  const state = nextStateOf(turnstile, await read(context), event);
  context.set('state', state);
  return state;
}

async function run(context: any): Promise<number> {
  const first = await context.run('a', () => increment(0));
  const second = await context.run('b', () => increment(first));
  return context.run('c', () => increment(second));
}

const services = [
  object({ name: 'turnstile', handlers: { send, read } }),
  workflow({ name: 'flow', handlers: { run } }),
];
createServer(createEndpointHandler({ services })).listen(Number(process.argv[2]), '127.0.0.1');
