/** The working directory for the programs of the manual: a folder with TLS certificates. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { createAuthority } from '../../actors/testSupport/nodeTlsCertificates.fixture.js';

const ca = createAuthority('servers');
const clientCa = createAuthority('clients');

/**
 * Creates a folder with the CAs `ca.pem` and `clients.pem`, and `own.pem`, `own.key` for `server`.
 */
export function createCertificateFolder(folder: string, server: string): string {
  mkdirSync(folder);
  const serverCertificate = ca.issue({ uris: [`raftchart://${server}`] });
  const files = {
    'ca.pem': ca.cert,
    'clients.pem': clientCa.cert,
    'own.pem': serverCertificate.cert,
    'own.key': serverCertificate.key,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(`${folder}/${name}`, text);
  return folder;
}
