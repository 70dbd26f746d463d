// SPDX-License-Identifier: Apache-2.0
// The session from a sign-in link. Not a cookie, because browsers send cookies to every port on a host, including cluster services.
// Only same-origin pages can read this storage. Applications with their own authentication have no such session.

const key = `swarm-session ${new URL('.', document.baseURI).pathname}`;

/** Reads the session. Empty if there is none. */
export function readSession() {
  try {
    return localStorage.getItem(key) ?? '';
  } catch {
    return ''; // The browser blocks storage, so sign-in links won't work.
  }
}

/** Stores a session for all tabs. */
export const storeSession = (session) => localStorage.setItem(key, session);

/** Signs the user out in all tabs. */
export const removeSession = () => localStorage.removeItem(key);

/** Calls a function when the user signs out in another tab. */
export const onSignOut = (action) => addEventListener('storage', (event) => {
  if (event.key === key && !event.newValue) action();
});

/** Adds the session to request headers. */
export function withSession(headers = {}) {
  const session = readSession();
  return session ? { ...headers, 'swarm-session': session } : headers;
}
