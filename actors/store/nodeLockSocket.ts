/**
 * A sign in a folder that somebody uses it: a socket, which is heard in every network namespace
 * that sees the folder, and falls silent with its process, however that ends.
 *
 * Everybody puts up a sign of its own first and looks for others then, so that of two who come at a
 * time at least one sees the other; if both do, the one with the lower name goes on. Signs are
 * never taken over: a silent one is removed by whoever holds the folder.
 */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';

/** What a sign answers: its owner holds the folder, or would like to. */
type Answer = 'held' | 'wanted' | 'silent';

/** Gives the folder up again. */
export type TakeDown = () => Promise<void>;

const prefix = 'lock.';
const isSign = (name: string): boolean => /^lock\.[0-9a-f]{16}$/.test(name);
/** A process that stands still takes connections, and answers nothing, ms. */
const answerMs = 2_000;
const lookAgainMs = 20;

/**
 * Puts up a sign in the folder at `path`. Answers undefined where somebody else holds the folder.
 * Rejects where no socket can be made there.
 */
export async function putUpSign(path: string): Promise<TakeDown | undefined> {
  const own = prefix + randomBytes(8).toString('hex');
  // A path of a socket has 107 bytes at most, and Node cuts a longer one: this one is short.
  const folder = await fs.open(path, 'r');
  const short = (name: string): string => `/proc/self/fd/${folder.fd}/${name}`;
  let isHeld = false;
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.end(isHeld ? 'held' : 'wanted', () => socket.destroy());
  });
  const takeDown = async (): Promise<void> => {
    for (const name of [own, `${own}.new`]) await fs.rm(join(path, name), { force: true });
    await new Promise((resolve) => server.close(resolve));
    await folder.close();
  };
  try {
    // Nobody may see a sign that does not answer yet: it would count as silent.
    await listen(server, short(`${own}.new`));
    await fs.rename(join(path, `${own}.new`), join(path, own));
    isHeld = await isAlone(path, own, (name) => ask(short(name)));
  } catch (error) {
    await takeDown();
    throw error;
  }
  if (isHeld) return takeDown;
  await takeDown();
  return undefined;
}

function listen(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    // It lasts as long as the process does, and is no reason for it to go on.
    server.listen(path, resolve).unref();
  });
}

/** Whether nobody else holds the folder, or is before us; then silent signs are gone. */
async function isAlone(
  path: string,
  own: string,
  answerOf: (name: string) => Promise<Answer>,
): Promise<boolean> {
  for (;;) {
    const others = (await fs.readdir(path)).filter((name) => isSign(name) && name !== own);
    const answers = await Promise.all(others.map(answerOf));
    if (answers.includes('held')) return false;
    const rivals = others.filter((_, i) => answers[i] === 'wanted');
    if (rivals.some((name) => name < own)) return false;
    if (rivals.length === 0) {
      for (const name of others) await fs.rm(join(path, name), { force: true });
      return true;
    }
    await new Promise((resolve) => setTimeout(resolve, lookAgainMs));
  }
}

/** Whoever takes a connection lives, whatever it says, or does not say in time. */
function ask(path: string): Promise<Answer> {
  return new Promise((resolve) => {
    const socket = connect(path);
    let text = '';
    const end = (answer: Answer): void => {
      resolve(answer);
      socket.destroy();
    };
    socket.setTimeout(answerMs, () => end('held'));
    socket.on('data', (bytes) => {
      text += bytes.toString();
    });
    socket.on('end', () => end(text === 'held' ? 'held' : 'wanted'));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      const isSilent = code === 'ECONNREFUSED' || code === 'ENOENT';
      // It was closed while we asked: whoever that was is leaving.
      end(isSilent ? 'silent' : code === 'ECONNRESET' ? 'wanted' : 'held');
    });
  });
}
