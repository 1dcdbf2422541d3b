import { describe, expect, it, onTestFinished } from 'vitest';
import { createMachine } from 'xstate';
import { redisClient } from '../../../cli/testSupport/processes.fixture.js';
import { replicate } from '../replicate.js';
import { serveMachines } from './nodeServeMachines.js';
import { localServer } from './testSupport/localServer.fixture.js';

const machines = replicate({ cart: createMachine({}) });

describe('serveMachines', () => {
  it('opens the admin port, and names it in its errors', async () => {
    const { server, options, adminPort } = await localServer(machines);
    await server.stop();
    const base = {
      ...options,
      bootstrap: false,
      adminPort,
    };
    await expect(serveMachines(machines, { ...base, adminHost: '0.0.0.0' })).rejects.toThrow(
      /^clients on 0.0.0.0 .* no password/u,
    );
    await expect(serveMachines(machines, { ...base, adminTls: {} as never })).rejects.toThrow(
      'TLS for admin clients',
    );
    const restarted = await serveMachines(machines, base);
    onTestFinished(() => restarted.stop());
    const client = redisClient(adminPort);
    onTestFinished(() => client.disconnect());
    expect(await client.ping()).toBe('PONG');
  });
});
