/** The interface between HTTP handlers and the web frameworks that serve them. */

/** An HTTP request, independent of the framework. */
export interface WebRequest {
  /** Returns the value of a header. */
  header(name: string): string | undefined;
  /** The framework's own object: an `IncomingMessage`, a Fastify request or a `Request`. */
  readonly raw: any;
}

export type ResponseHeaders = Record<string, string>;

/** One HTTP request and its response. Each web framework has an adapter for this interface. */
export interface HttpExchange {
  readonly method: string;
  readonly request: WebRequest;
  /** Resolves with the body, or with undefined as soon as it exceeds `bytesMax`. */
  readBody(bytesMax: number): Promise<string | undefined>;
  /** Sends the response. Resolves when it has left the process, or the client has disconnected. */
  respond(status: number, headers: ResponseHeaders, body: Uint8Array): Promise<void>;
  onDisconnect(listener: () => void): void;
  /** Drops the connection, which settles a pending `readBody` or `respond`. */
  disconnect(): void;
}
