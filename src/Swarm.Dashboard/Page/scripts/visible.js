// SPDX-License-Identifier: Apache-2.0

/**
 * Keeps a stream open while the page is visible. Browsers limit connections per site, so background tabs must release theirs.
 * @param {() => void} open Opens the stream if needed. Called immediately and whenever the page becomes visible.
 * @param {() => void} close Closes the stream.
 * @param {number} limit How long a hidden page keeps its stream, in milliseconds.
 * @returns {() => void} Stops watching without closing the stream.
 */
export function whileVisible(open, close, limit) {
  let timer = 0;
  const check = () => {
    clearTimeout(timer);
    if (document.hidden) timer = setTimeout(close, limit);
    else open();
  };
  document.addEventListener('visibilitychange', check);
  open();
  // The page may have opened in a background tab.
  if (document.hidden) check();
  return () => {
    clearTimeout(timer);
    document.removeEventListener('visibilitychange', check);
  };
}
