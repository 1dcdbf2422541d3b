/** The minimal Raft of the examples, which is plain JavaScript. */
import { fileURLToPath } from 'node:url';
import type { RaftHost, RaftPeer } from './raftPeer.js';

export const { Raft, bugs } = (await import(
  fileURLToPath(new URL('../../../examples/ownRaft/raft.js', import.meta.url))
)) as { Raft: new (host: RaftHost, bug?: string) => Required<RaftPeer>; bugs: object };
