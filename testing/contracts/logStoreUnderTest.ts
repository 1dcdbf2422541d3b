/** Defines the fixture that the log store contract tests run on. */
import type { LogStore } from '../../actors/store/logStore.js';

/** An unopened store on empty storage, and a way to reopen it after a crash. */
export interface LogStoreUnderTest {
  /** The store. The test has exclusive use of its storage. */
  readonly store: LogStore;
  /**
   * Simulates a crash that loses all writes that are not durable, and returns a new, unopened store
   * on the same storage. Later callbacks of the previous store are ignored. May be called several
   * times, also after `close`.
   */
  readonly reopen: () => Promise<LogStore>;
  /** Returns a second store on the same storage while the first is open. Omit if unsupported. */
  readonly another?: () => LogStore;
  /** Cleans up after a test, whether it passed or failed. */
  readonly close?: () => Promise<void>;
}
