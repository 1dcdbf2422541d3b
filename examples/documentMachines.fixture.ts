/** The machine on which a reader runs the programs of a document: a folder with certificates. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { authority } from '../actors/transport/tcp/nodeTlsCertificates.fixture.js';

const ca = authority('servers');
const clientCa = authority('clients');

/** Makes a folder with `ca.pem`, `clients.pem`, and what names a server: `own.pem`, `own.key`. */
export function machine(folder: string, server: string): string {
  mkdirSync(folder);
  const own = ca.issue({ uris: [`raftchart://${server}`] });
  const files = {
    'ca.pem': ca.cert,
    'clients.pem': clientCa.cert,
    'own.pem': own.cert,
    'own.key': own.key,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(`${folder}/${name}`, text);
  return folder;
}
