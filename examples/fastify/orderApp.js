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
    const { type } = request.body;
    if (type === 'place') await order.start({ timeoutMs: 5_000 });
    // An order takes each type of event once, so the type identifies a repeated request.
    const { index, snapshot } = await order.execute(request.body, { id: type, timeoutMs: 5_000 });
    return { index, ...(snapshot && toResponse(snapshot)) };
  });

  app.get('/orders/:key', async (request, reply) => {
    const order = machines.actor(server, 'order', request.params.key);
    const snapshot = await order.find();
    if (snapshot === undefined || snapshot.matches('empty'))
      return reply.code(404).send({ error: 'no such order' });
    return toResponse(snapshot);
  });

  return app;
}

function toResponse({ value, context }) {
  return { state: value, ...context };
}

/**
 * Maps errors to responses. A rejection by the order is the caller's fault: 404 or 409. Any other
 * cluster error is a 503, and the caller may repeat its request on any server.
 */
function handleError(error, _, reply) {
  const { code = '', outcome, reason, message } = error;
  if (!code.startsWith('RAFT_')) return reply.send(error);
  const status = { missing: 404, unhandled: 409 }[reason] ?? (outcome === 'done' ? 409 : 503);
  return reply.code(status).send({ error: message, code, outcome });
}
