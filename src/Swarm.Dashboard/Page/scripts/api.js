// SPDX-License-Identifier: Apache-2.0
// API client. The package README documents the messages.

import { readSession, withSession } from './session.js';

/** An error response with a user-facing message. */
export class ApiError extends Error {
  constructor(message, status) {
    super(message);
    this.status = status;
  }
}

/** Fetches JSON. */
export const get = async (path) => (await call(path)).json();

/** Sends a state-changing request. */
export async function post(path, body) {
  // Over plain HTTP, browsers don't mark requests as same-origin, and a proxy may rewrite the host name.
  const proof = isSecureContext ? {} : { 'swarm-page': (await get('token')).token };
  return (await call(path, { method: 'POST', headers: { 'content-type': 'application/json', ...proof }, body: JSON.stringify(body) })).json();
}

/** Revokes the session of a sign-in link. */
export const revokeSession = () => call('logout', { method: 'POST' });

/**
 * Reads server-sent events. `EventSource` cannot send the session.
 * @param {string} path The stream path.
 * @param {Object<string, function>} on Data handlers by event name, plus `open` and `closed` (given the server's error, if any).
 * @returns {function} Closes the stream without calling `closed`.
 */
export function openStream(path, on) {
  const end = new AbortController();
  readStream(path, on, end.signal);
  return () => end.abort();
}

/**
 * Opens a WebSocket. The constructor cannot set headers, so the session and the token are sent as subprotocols.
 * @param {string} path The API path.
 * @param {string} pageToken Proves that this page sent the request, which browsers don't say of a WebSocket even over HTTPS.
 */
export function openSocket(path, pageToken) {
  const address = new URL(`api/${path}`, document.baseURI);
  address.protocol = address.protocol.replace('http', 'ws');
  const session = readSession();
  return new WebSocket(address, ['swarm.shell', `swarm.page.${pageToken}`, ...session ? [`swarm.session.${session}`] : []]);
}

async function readStream(path, on, signal) {
  let reader;
  try {
    reader = (await call(path, { signal })).body.pipeThrough(new TextDecoderStream()).getReader();
  } catch (error) {
    if (!signal.aborted) on.closed(error);
    return;
  }

  on.open();
  let text = '';
  for (;;) {
    // Treat a dropped connection as end of stream.
    const { done, value } = await reader.read().catch(() => ({ done: true }));
    if (signal.aborted) return;
    if (done) break;
    const events = (text + value).split('\n\n');
    text = events.pop();
    for (const event of events) {
      const [, name, data] = /^event: (.*?)\ndata: (.*)$/s.exec(event);
      on[name]?.(JSON.parse(data));
    }
  }
  on.closed();
}

async function call(path, options = {}) {
  let response;
  try {
    response = await fetch(`api/${path}`, { ...options, headers: withSession(options.headers) });
  } catch {
    throw new ApiError('The server is not responding. Check your connection.', 0);
  }

  if (response.ok) return response;
  if (response.status === 401) redirectToSignIn(response);
  const body = await response.json().catch(() => null);
  throw new ApiError(body?.error ?? `The server responded with status ${response.status}.`, response.status);
}

// An application with its own authentication serves its own sign-in page.
function redirectToSignIn(response) {
  if (response.headers.get('www-authenticate') === 'Bearer') location.replace(`login${location.hash}`);
  else location.reload();
}
