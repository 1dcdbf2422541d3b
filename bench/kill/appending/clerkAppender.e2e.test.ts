/** Tests the Clerk appender without a cluster. The kill test itself covers the other cases. */
import { expect, it } from 'vitest';
import { freePorts } from '../../../cli/freePorts.js';
import { ClerkAppender } from './appender.js';

it('reports not done for an append that was never sent', async () => {
  const [port] = await freePorts(1);
  const appender = new ClerkAppender('none', [`127.0.0.1:${port}`]);
  expect(await appender.whenReady()).toBe(true);
  const outcome = appender.append('k', 'c0.1;');
  appender.close();
  expect(await outcome).toMatchObject({ type: 'notDone' });
  expect(await appender.whenReady()).toBe(false);
});
