import diagnosticsChannel from 'node:diagnostics_channel';
import { describe, expect, it, vi } from 'vitest';
import { ActorHarness } from '../../testSupport/harnesses/actorHarness.js';
import { type DiagnosticsMessage, eventsChannelName, publishEvents } from './nodeDiagnostics.js';

describe('the diagnostics channel', () => {
  const messages: DiagnosticsMessage[] = [];
  const listen = (message: unknown) => void messages.push(message as DiagnosticsMessage);

  it('publishes the events of a server until it is stopped', () => {
    const stage = new ActorHarness();
    const stop = publishEvents(stage.actor);
    diagnosticsChannel.subscribe(eventsChannelName, listen);
    try {
      stage.asServing();
      expect(messages.map(({ event }) => event.type)).toContain('electionWon');
      expect(new Set(messages.map(({ serverId }) => serverId))).toEqual(new Set(['S1']));
      stop();
      messages.length = 0;
      stage.clock.advance(10_000);
      expect(messages).toEqual([]);
    } finally {
      diagnosticsChannel.unsubscribe(eventsChannelName, listen);
    }
  });

  it('publishes nothing without subscribers', () => {
    const stage = new ActorHarness();
    const stop = publishEvents(stage.actor);
    const publish = vi.spyOn(diagnosticsChannel.channel(eventsChannelName), 'publish');
    stage.asServing();
    expect(publish).not.toHaveBeenCalled();
    publish.mockRestore();
    stop();
  });
});
