// SPDX-License-Identifier: Apache-2.0
import { get, openStream } from './api.js';
import { app } from './app.js';
import { refreshLater } from './refresh.js';
import { whileVisible } from './visible.js';

const hiddenLimit = 10_000;
const retryDelay = 3_000;
const checkInterval = 1_000;
// The server sends an event at least every two seconds. This leaves time to reconnect once without alarming the user.
const staleLimit = 7_000;
// How long a page that was hidden may show its old data while it reconnects.
const returnLimit = 2_000;
// A dead connection can stay open but silent.
const silenceLimit = 30_000;
let closeStream = null;
let silenceTimer = 0;
let retryTimer = 0;
let heardAt = 0;
let staleAt = Infinity;

/** Watches the cluster while the page is visible. */
export function follow() {
  whileVisible(resume, suspend, hiddenLimit);
  // Compare clock times, because timers don't count the time that a computer sleeps.
  setInterval(() => {
    if (Date.now() > staleAt) app.cluster.setSilentSince(heardAt);
    if (app.cluster.problem) refreshLater(); // Keeps the data's age current.
  }, checkInterval);
}

function resume() {
  if (closeStream) return;
  if (heardAt) staleAt = Math.min(staleAt, Date.now() + returnLimit);
  connect();
}

function suspend() {
  disconnect();
  staleAt = Infinity;
}

function connect() {
  clearTimeout(retryTimer);
  const on = (receive) => (data) => {
    resetSilenceTimer();
    receive(data);
    // Keep-alives that precede this connection's first state say nothing about the data on the page.
    if (app.isConnected) confirmCurrent();
  };
  closeStream = openStream('live', {
    open: readAccess,
    state: on((state) => {
      app.isConnected = true;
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
      retryTimer = setTimeout(connect, retryDelay);
    },
  });
  resetSilenceTimer();
}

function confirmCurrent() {
  heardAt = Date.now();
  staleAt = heardAt + staleLimit;
  if (app.cluster.problem) refreshLater();
  app.cluster.setSilentSince(null);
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
    connect();
  }, silenceLimit);
}

function disconnect() {
  clearTimeout(silenceTimer);
  clearTimeout(retryTimer);
  closeStream?.();
  closeStream = null;
  app.isConnected = false;
  refreshLater();
}
