import { expect, it } from 'vitest';
import { validatePlainText } from '../actors/transport/tcp/nodeTcpSecurity.js';
import { throwAsCliError } from './cliError.js';

it('replaces library option names in a message with CLI flags', () => {
  const message = validatePlainText({}, [['to listen on', { host: '0.0.0.0', port: 7101 }]]);
  const rethrow = () => throwAsCliError(new Error(message));
  expect(rethrow).toThrow('give --tls-ca, --tls-cert and --tls-key, or');
  expect(rethrow).toThrow('set --plain-text-beyond-loopback');
});
