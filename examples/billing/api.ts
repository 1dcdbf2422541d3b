/** The API tier. It has no state, so any number of these processes may run. */
import { readdirSync, readFileSync } from 'node:fs';
import Fastify, { type FastifyRequest } from 'fastify';
import { connect, RaftError } from 'raftchart/client';
import { customerOf } from './customers.ts';
import type { Bill, machines } from './machines.ts';

const {
  SERVERS = '127.0.0.1:7300',
  WEB_URLS = 'http://127.0.0.1:7300/web',
  HOST = '127.0.0.1',
  PORT = '8000',
  PAGE = 'page/dist',
  PLAIN_TEXT,
  TOKEN,
} = process.env;

const client = await connect<typeof machines>(SERVERS, {
  plainTextBeyondLoopback: PLAIN_TEXT === 'true',
  ...(TOKEN && { token: TOKEN }),
  timeoutMs: 60_000,
});
const app = Fastify();
/** Under overload, a request gets a 503 after this time instead of waiting for its turn. */
const timeoutMs = 5_000;

function fail(statusCode: number, message: string): never {
  throw Object.assign(new Error(message), { statusCode });
}

const signedIn = ({ headers }: FastifyRequest) =>
  customerOf(headers.authorization) ?? fail(401, 'sign in first');

// Every route is safe to repeat, so the caller may retry whenever the cluster has not responded.
app.setErrorHandler((error, _, reply) => {
  if (!(error instanceof RaftError)) return reply.send(error);
  if (error.issues) reply.code(400);
  else reply.code(error.outcome === 'done' || error.reason === 'unhandled' ? 409 : 503);
  return reply.send(error);
});

app.get<{ Querystring: { state?: 'unpaid'; cursor?: string } }>(
  '/api/invoices',
  async (request) => {
    const { state, cursor } = request.query;
    const page = await client.list({
      machine: 'invoice',
      context: { customer: signedIn(request) },
      state,
      cursor,
    });
    const invoices = page.instances.map(({ key, snapshot }) => ({
      key,
      state: snapshot.value,
      ...snapshot.context,
    }));
    return { invoices, cursor: page.cursor };
  },
);

// The schemas of the machine check the bodies.
type Route<Body> = { Params: { key: string }; Body: Body };

app.put<Route<Bill>>('/api/invoices/:key', async (request) => {
  const input = { ...request.body, customer: signedIn(request) };
  const invoice = client.actor('invoice', request.params.key);
  const { snapshot, created } = await invoice.start({ input, timeoutMs });
  return snapshot.context.customer === input.customer ? { created } : fail(409, 'the key is taken');
});

for (const type of ['pay', 'cancel', 'postpone'] as const) {
  app.post<Route<{ dueAt: number }>>(`/api/invoices/:key/${type}`, async (request) => {
    const [customer, invoice] = [signedIn(request), client.actor('invoice', request.params.key)];
    if ((await invoice.find())?.context.customer !== customer)
      fail(404, 'there is no such invoice');
    const id = request.headers['idempotency-key']?.toString();
    const { snapshot } = await invoice.execute({ ...request.body, type }, { id, timeoutMs });
    return { state: snapshot?.value };
  });
}

app.get('/api/live', () => WEB_URLS.split(','));

for (const name of ['', ...readdirSync(`${PAGE}/assets`).map((file) => `assets/${file}`)]) {
  const content = readFileSync(`${PAGE}/${name || 'index.html'}`);
  const type = name.endsWith('.js')
    ? 'text/javascript'
    : name.endsWith('.css')
      ? 'text/css'
      : 'text/html';
  app.get(`/${name}`, (_, reply) => reply.type(type).send(content));
}

console.log(`listening on ${await app.listen({ host: HOST, port: Number(PORT) })}`);
process.once('SIGTERM', () => void app.close().then(() => client.stop()));
