/** Stands in for a payment provider. It is busy at first, and charges once for each key. */
import { setTimeout as sleep } from 'node:timers/promises';
import Fastify from 'fastify';

const { HOST = '127.0.0.1', PORT = '8001', REVIEW_MS = '10000' } = process.env;
const seenKeys = new Set<string>();
const charges = new Map<string, { receipt: string; cents: number; requests: number }>();
const bank = Fastify();

bank.post<{ Body: string }>('/', async ({ headers, body }, reply) => {
  const key = String(headers['idempotency-key']);
  const { cents } = JSON.parse(body) as { cents: number };
  if (!seenKeys.has(key)) {
    seenKeys.add(key);
    return reply.code(429).header('retry-after', 1).send('the bank is busy');
  }
  if (cents > 1_000_000) return reply.code(402).send('the amount is above the limit');
  const charge = charges.get(key) ?? { receipt: `R-${1_001 + charges.size}`, cents, requests: 0 };
  charges.set(key, charge);
  // A large amount is charged at once, but confirmed late.
  if (++charge.requests === 1 && cents >= 100_000) await sleep(Number(REVIEW_MS));
  return { receipt: charge.receipt };
});
bank.get('/', () => [...charges.values()]);

await bank.listen({ host: HOST, port: Number(PORT) });
