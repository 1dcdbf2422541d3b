/** Adapts the `Request` and `Response` of fetch-style servers to the handler. */
import { BodyBuffer } from './bodyBuffer.js';
import type { HttpExchange } from './httpExchange.js';

/** A response is sent in chunks of this size, so that a slow reader causes backpressure. */
const chunkBytes = 64 * 1024;

export function fetchExchange(
  request: Request,
  onResponse: (response: Response) => void,
): HttpExchange {
  let abortTransfer = () => {};
  return {
    method: request.method,
    request: { header: (name) => request.headers.get(name) ?? undefined, raw: request },
    readBody: (bytesMax) =>
      new Promise((resolve, reject) => {
        const reader = request.body?.getReader();
        if (reader === undefined) return resolve('');
        const cancel = () => void reader.cancel().catch(() => {});
        abortTransfer = () => {
          reject(new Error('the body did not arrive in time'));
          cancel();
        };
        readText(reader, bytesMax).then(resolve, reject).finally(cancel);
      }),
    respond: (status, headers, body) =>
      new Promise((resolve) => {
        let unread = body;
        const release = () => {
          unread = new Uint8Array(0);
          resolve();
        };
        const source = {
          start(controller: ReadableStreamDefaultController<Uint8Array>) {
            abortTransfer = () => {
              controller.error(new Error('the client did not read the response in time'));
              release();
            };
          },
          pull(controller: ReadableStreamDefaultController<Uint8Array>) {
            controller.enqueue(unread.slice(0, chunkBytes));
            unread = unread.subarray(chunkBytes);
            if (unread.length > 0) return;
            controller.close();
            release();
          },
          cancel: release,
        };
        onResponse(new Response(new ReadableStream(source), { status, headers }));
      }),
    onDisconnect(listener) {
      if (request.signal.aborted) listener();
      else request.signal.addEventListener('abort', listener, { once: true });
    },
    disconnect() {
      abortTransfer();
    },
  };
}

async function readText(
  reader: ReadableStreamDefaultReader<Uint8Array>,
  bytesMax: number,
): Promise<string | undefined> {
  const body = new BodyBuffer(bytesMax);
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    if (!body.add(chunk.value)) break;
  }
  return body.text();
}
