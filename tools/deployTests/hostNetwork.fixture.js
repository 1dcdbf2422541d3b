/**
 * Preloaded into a process to give it the network of a container: one IP address in place of the
 * wildcard and loopback addresses, and a JSON file in place of DNS.
 */
import dns from 'node:dns';
import { readFileSync } from 'node:fs';
import { isIP, Server, Socket } from 'node:net';

const { TEST_HOST_IP: ownIp, TEST_HOSTS_FILE: hostsFile } = process.env;

for (const [prototype, method, host] of [
  [Server.prototype, 'listen', '0.0.0.0'],
  [Socket.prototype, 'connect', '127.0.0.1'],
  [Socket.prototype, 'connect', '0.0.0.0'],
]) {
  const original = prototype[method];
  prototype[method] = function (...args) {
    // `net.connect` passes its arguments as one array.
    const list = Array.isArray(args[0]) ? args[0] : args;
    if (list[0]?.host === host) list[0] = { ...list[0], host: ownIp };
    else if (list[1] === host) list[1] = ownIp;
    return original.apply(this, args);
  };
}

dns.lookup = (name, options, callback) => {
  const done = callback ?? options;
  const address = isIP(name) === 0 ? JSON.parse(readFileSync(hostsFile, 'utf8'))[name] : name;
  const notFound = Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), { code: 'ENOTFOUND' });
  setImmediate(() => {
    if (address === undefined) done(notFound);
    else if (options?.all === true) done(null, [{ address, family: 4 }]);
    else done(null, address, 4);
  });
};

dns.promises.Resolver.prototype.resolve4 = async () => [];
