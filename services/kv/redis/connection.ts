/**
 * One client connection, independent of its socket: bytes in, bytes out.
 *
 * Store commands go through the pipeline, which preserves the order of effects and replies.
 * Commands that only concern the connection run as soon as they are parsed, and their replies wait
 * in the same queue. A write with an unknown outcome gets no reply: the earlier replies are sent,
 * and the connection is closed.
 */
import { runCommand } from './commands/commandTable.js';
import { Pipeline } from './pipeline.js';
import { failure, type Reply } from './reply.js';
import { RequestParser } from './resp.js';
import type { ReplyWriter } from './respReply.js';
import type { Client, Front, Session, Steps } from './session.js';

/** After a shorter chunk no more data is waiting, so the event loop will run timers anyway. */
const longChunkBytes = 16 * 1024;

/** The socket operations that a connection needs. */
export interface ConnectionOutput {
  /** Sends bytes. The caller does not modify them afterwards. */
  write(bytes: Uint8Array): void;
  /** Bytes that were written but are still buffered. */
  unsentBytes(): number;
  /** Backpressure: stops and resumes calls to `push`. */
  pause(): void;
  resume(): void;
  /** Requests one call of `flush` for all replies of this event-loop tick. */
  wake(): void;
  /** Closes after the buffered bytes have been sent. */
  close(): void;
  /** Closes immediately. */
  kill(): void;
}

export interface ConnectionOptions {
  /** Unique within the front end. */
  readonly id: number;
  /** `host:port` of the remote and of the local end. */
  readonly address: string;
  readonly localAddress: string;
}

export class Connection implements Session {
  readonly client: Client;
  readonly front: Front;
  readonly #output: ConnectionOutput;
  readonly #requests: RequestParser;
  readonly #pipeline: Pipeline;
  #isPaused = false;
  /** Parsing is suspended until a pending command completes. */
  #isHeld = false;
  #isAwake = false;
  #isInputOver = false;
  /** No more requests are read. The connection closes once the pending replies are sent. */
  #isEnding = false;
  #isClosed = false;

  constructor(front: Front, output: ConnectionOutput, options: ConnectionOptions) {
    this.front = front;
    this.#output = output;
    this.#requests = new RequestParser(front.limits);
    const { unansweredBytesMax } = front.limits;
    this.#pipeline = new Pipeline(front.port, () => this.#wake(), unansweredBytesMax);
    const buffered = () => ({
      requestBytes: this.#requests.waitingBytes,
      answerBytes: output.unsentBytes(),
    });
    this.client = newClient(front, options, { buffered, kill: () => this.#kill() });
  }

  /** Receives bytes from the client. The caller must not modify them afterwards. */
  push(chunk: Uint8Array): void {
    if (this.#isEnding) return;
    this.client.activeMs = this.front.port.wallMs();
    if (chunk.length >= longChunkBytes) this.front.port.breathe?.();
    this.#requests.push(chunk);
    this.#read();
  }

  /** Handles a half-close by the client. Its pending requests still get replies. */
  inputOver(): void {
    this.#isInputOver = true;
    this.#read();
  }

  /** Writes the replies that are ready, in request order. */
  flush(writer: ReplyWriter): void {
    this.#isAwake = false;
    if (this.#isClosed) return;
    const pipeline = this.#pipeline;
    pipeline.writeTo(writer, this.front.limits.unsentBytesMax - this.#output.unsentBytes());
    for (const bytes of writer.take()) this.#output.write(bytes);
    if (pipeline.isLost || (pipeline.isEmpty && this.#isEnding)) return this.#close();
    this.#read();
    this.#wakeIfReady();
  }

  /** Called when the socket's write buffer has drained. */
  drained(): void {
    this.#read();
    this.#wakeIfReady();
  }

  /**
   * Called when the socket has closed. Requests in flight still take effect; queued ones do not.
   */
  closed(): void {
    this.#isEnding = true;
    this.#isClosed = true;
    this.#pipeline.clear();
  }

  /**
   * Graceful shutdown: drops requests not yet sent to the port, and closes after the others reply.
   */
  drain(): void {
    this.#pipeline.giveUp();
    this.end();
  }

  end(): void {
    this.#isEnding = true;
    if (this.#pipeline.isEmpty || this.#pipeline.isReady) this.#wake();
  }

  answer(reply: Reply): void {
    this.#pipeline.answer(reply, this.client);
  }

  execute(command: Uint8Array, steps?: Steps): void {
    const most = this.front.limits.commandBytesMax;
    if (command.length <= most) return this.#ask(true, command, steps);
    const what = `the command takes ${command.length} bytes, and ${most} are allowed`;
    const refusal = failure(`ERR ${what}; nothing was done`);
    this.answer(steps === undefined ? refusal : steps.after(refusal));
  }

  query(query: Uint8Array, steps?: Steps): void {
    this.#ask(false, query, steps);
  }

  /**
   * Submits a command to the pipeline, or redirects a cluster-aware client. A command with hooks is
   * part of a larger operation and is never redirected.
   */
  #ask(isWrite: boolean, command: Uint8Array, steps: Steps | undefined): void {
    const { client } = this;
    const mayGo = client.knowsSlots && steps === undefined;
    const moved = mayGo ? this.front.port.slots?.redirection(command) : undefined;
    if (moved === undefined) this.#pipeline.ask(isWrite, command, client, steps);
    else this.answer(moved);
  }

  hold(): () => void {
    this.#isHeld = true;
    return () => {
      this.#isHeld = false;
    };
  }

  /** Runs requests until no complete one is left. Pauses the socket if a limit is reached. */
  #read(): void {
    const requests = this.#requests;
    let hasRoom = this.#hasRoom();
    let hasRequest = true;
    while (!this.#isEnding && hasRoom && hasRequest) {
      requests.isTrusted = this.client.isAuthenticated;
      hasRequest = requests.next();
      if (hasRequest) this.#run();
      hasRoom = this.#hasRoom();
    }
    if (this.#isEnding) return;
    if (requests.protocolError !== undefined) {
      this.answer(failure(requests.protocolError));
      this.end();
    } else if (!hasRequest && this.#isInputOver) {
      this.end();
    } else if (hasRoom === this.#isPaused) {
      this.#isPaused = !hasRoom;
      if (hasRoom) this.#output.resume();
      else this.#output.pause();
    }
  }

  #run(): void {
    const { client } = this;
    this.front.totals.commands++;
    client.isSilent = client.replies !== 'on';
    if (client.replies === 'skip') client.replies = 'on';
    runCommand(this.#requests, this);
  }

  #hasRoom(): boolean {
    const { unansweredMax, unansweredBytesMax, unsentBytesMax } = this.front.limits;
    return (
      !this.#isHeld &&
      this.#pipeline.count < unansweredMax &&
      this.#pipeline.bytes < unansweredBytesMax &&
      this.#output.unsentBytes() < unsentBytesMax
    );
  }

  #wakeIfReady(): void {
    const hasRoom = this.#output.unsentBytes() < this.front.limits.unsentBytesMax;
    if (hasRoom && this.#pipeline.isReady) this.#wake();
  }

  #wake(): void {
    if (this.#isAwake || this.#isClosed) return;
    this.#isAwake = true;
    this.#output.wake();
  }

  #close(): void {
    this.closed();
    this.#output.close();
  }

  #kill(): void {
    this.closed();
    this.#output.kill();
  }
}

function newClient(
  front: Front,
  options: ConnectionOptions,
  ways: Pick<Client, 'buffered' | 'kill'>,
): Client {
  const nowMs = front.port.wallMs();
  return {
    ...options,
    connectedMs: nowMs,
    activeMs: nowMs,
    name: '',
    libraryName: '',
    libraryVersion: '',
    protocol: 2,
    isAuthenticated: front.password === undefined,
    replies: 'on',
    isSilent: false,
    isNotEvicted: false,
    isNotTouching: false,
    lastCommand: '',
    knowsSlots: front.isForClusters,
    transaction: undefined,
    watching: undefined,
    ...ways,
  };
}
