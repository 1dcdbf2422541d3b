import { expect, it } from 'vitest';
import { plainTextFlaw } from '../actors/transport/tcp/nodeTcpFlaw.js';
import { refuse } from './refusal.js';

it('replaces library option names in a message with CLI flags', () => {
  const flaw = plainTextFlaw({}, [['to listen on', { host: '0.0.0.0', port: 7101 }]]);
  const refused = () => refuse(new Error(flaw));
  expect(refused).toThrow('give --tls-ca, --tls-cert and --tls-key, or');
  expect(refused).toThrow('set --plain-text-beyond-loopback');
});
