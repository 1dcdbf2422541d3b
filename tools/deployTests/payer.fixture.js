/**
 * A client of the billing machines. It pays a cent into one new account after another, and prints a
 * dot for each. With a count, it checks that this many accounts have the cent and know its id.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, tlsFiles } from 'raftchart/node';

const [servers, count] = process.argv.slice(2);
const { TOKEN: token, RAFTCHART_CLUSTER: cluster } = process.env;
const { RAFTCHART_TLS_CA: ca, RAFTCHART_TLS_CERT: cert, RAFTCHART_TLS_KEY: key } = process.env;
const access = ca
  ? { cluster, tls: tlsFiles({ ca, cert, key }) }
  : { token, plainTextBeyondLoopback: true };
const patient = { timeoutMs: 120_000 };
const client = await connect(servers, { ...access, ...patient });
const account = (number) => client.actor('account', `a${number}`);
const pay = (number) =>
  account(number).execute({ type: 'paid', cents: 1 }, { ...patient, id: 'a' });

async function payForever() {
  for (let number = 0; ; number++) {
    await pay(number);
    process.stdout.write('.');
    await sleep(100);
  }
}

async function check(number) {
  assert.equal((await account(number).read(patient)).context.paidCents, 1);
  assert.equal((await pay(number)).snapshot.context.paidCents, 1);
}

if (count === undefined) await payForever();
await Promise.all(Array.from({ length: Number(count) }, (_, number) => check(number)));
await client.stop();
