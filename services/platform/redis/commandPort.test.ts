import { commandPortContract, localPort } from '../../kv/testSupport/commandPort.contract.js';

commandPortContract('the local port', async () => {
  const port = localPort();
  return {
    port,
    advanceClock: (ms) => {
      port.nowMs += ms;
    },
    close: () => {},
  };
});
