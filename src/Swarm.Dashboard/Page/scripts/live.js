// SPDX-License-Identifier: Apache-2.0
import { get, openStream } from './api.js';
import { app } from './app.js';
import { refreshLater } from './refresh.js';
import { whileVisible } from './visible.js';

const hiddenLimit = 10_000;
const retryDelay = 3_000;
// The server sends an event at least every 20 seconds. A dead connection can stay open but silent.
const silenceLimit = 60_000;
let closeStream = null;
let silenceTimer = 0;
let retryTimer = 0;

/** Watches the cluster while the page is visible. */
export function follow() {
  whileVisible(() => closeStream || connect(), disconnect, hiddenLimit);
}

function connect() {
  clearTimeout(retryTimer);
  const on = (receive) => (data) => {
    resetSilenceTimer();
    receive(data);
  };
  closeStream = openStream('live', {
    open: () => {
      setConnected(true);
      readAccess();
    },
    state: on((state) => {
      app.cluster.applyState(state);
      refreshLater();
    }),
    usage: on((usage) => {
      app.cluster.applyUsage(usage);
      refreshLater();
    }),
    alive: on(() => {}),
    closed: () => {
      disconnect();
      setConnected(false);
      retryTimer = setTimeout(connect, retryDelay);
    },
  });
  resetSilenceTimer();
}

async function readAccess() {
  try {
    app.access = { canChange: false, ...await get('access'), isKnown: true };
    refreshLater();
  } catch {
    // The page stays read-only until the next connection.
  }
}

function resetSilenceTimer() {
  clearTimeout(silenceTimer);
  silenceTimer = setTimeout(() => {
    disconnect();
    setConnected(false);
    connect();
  }, silenceLimit);
}

function disconnect() {
  clearTimeout(silenceTimer);
  clearTimeout(retryTimer);
  closeStream?.();
  closeStream = null;
}

function setConnected(value) {
  if (app.isConnected === value) return;
  app.isConnected = value;
  refreshLater();
}
