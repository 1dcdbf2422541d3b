/** The HTTP API of the order service: orders, health checks and metrics. */
import fastify from 'fastify';

const eventSchema = {
  type: 'object',
  required: ['type'],
  additionalProperties: false,
  properties: {
    type: { enum: ['place', 'pay', 'cancel'] },
    item: { type: 'string', maxLength: 100 },
  },
};

/** Creates the app for one server of the cluster. The caller starts listening. */
export function orderApp({ server, machines, monitoring }) {
  const app = fastify();
  app.register(monitoring.fastify); // /live, /ready and /metrics
  app.setErrorHandler(handleError);

  app.post('/orders/:key/events', { schema: { body: eventSchema } }, async (request) => {
    const order = machines.actor(server, 'order', request.params.key);
    const { index, snapshot } = await order.execute(request.body, { timeoutMs: 5_000 });
    return { index, ...toResponse(snapshot) };
  });

  app.get('/orders/:key', async (request, reply) => {
    const order = machines.actor(server, 'order', request.params.key);
    const snapshot = await order.read();
    if (snapshot.matches('empty')) return reply.code(404).send({ error: 'no such order' });
    return toResponse(snapshot);
  });

  return app;
}

function toResponse({ value, context }) {
  return { state: value, ...context };
}

/**
 * Maps errors to responses. An error from the machine is the caller's fault: 409. Any other cluster
 * error is a 503. With outcome *notDone* the request is safe to retry on any server; with *unknown*
 * it may have been applied, so the caller should read the order first.
 */
function handleError(error, _, reply) {
  const { code = '', outcome, message } = error;
  if (!code.startsWith('RAFT_')) return reply.send(error);
  const status = code === 'RAFT_APPLY_THREW' ? 409 : 503;
  return reply.code(status).send({ error: message, code, outcome });
}
