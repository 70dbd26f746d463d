// SPDX-License-Identifier: Apache-2.0
import { whileVisible } from '/page/scripts/visible.js';
import { equal } from './equal.js';

// Fakes the page's timers and visibility state.
function start(isHidden = false) {
  const seen = [];
  const timers = new Map();
  let last = 0;
  window.setTimeout = (action, delay) => {
    timers.set(++last, { action, delay });
    return last;
  };
  window.clearTimeout = (timer) => timers.delete(timer);
  Object.defineProperty(document, 'hidden', { value: isHidden, configurable: true });
  return {
    seen,
    end: whileVisible(() => seen.push('open'), () => seen.push('close'), 5_000),
    delays: () => [...timers.values()].map((timer) => timer.delay),
    wait: () => [...timers.values()].forEach((timer) => timer.action()),
    hide: (value) => {
      Object.defineProperty(document, 'hidden', { value, configurable: true });
      document.dispatchEvent(new Event('visibilitychange'));
    },
  };
}

export default {
  'closes the stream of a hidden page, and opens it again'() {
    const page = start();
    page.hide(true);
    equal([['open'], [5_000]], [page.seen, page.delays()]);
    page.wait();
    page.hide(false);
    page.end();
    equal(['open', 'close', 'open'], page.seen);
  },

  'keeps the stream of a page that is hidden for a short time'() {
    const page = start();
    page.hide(true);
    page.hide(false);
    equal([['open', 'open'], []], [page.seen, page.delays()]);
    page.end();
  },

  'closes the stream of a page that was opened in the background'() {
    const page = start(true);
    page.wait();
    page.end();
    equal(['open', 'close'], page.seen);
  },

  'does nothing after its end'() {
    const page = start();
    page.hide(true);
    page.end();
    page.hide(false);
    equal([['open'], []], [page.seen, page.delays()]);
  },
};
