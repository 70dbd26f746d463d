// SPDX-License-Identifier: Apache-2.0
// Applies the theme before first paint, defaulting to the browser's preference. This file is not a module, because modules
// are deferred.

(() => {
  const key = 'swarm-theme';
  const read = () => {
    try {
      return localStorage.getItem(key);
    } catch {
      return null; // The browser blocks storage.
    }
  };

  /** The selected theme: "light", "dark", or "" to follow the browser. */
  window.swarmTheme = {
    get value() {
      return document.documentElement.dataset.theme ?? '';
    },
    set value(theme) {
      if (theme) document.documentElement.dataset.theme = theme;
      else delete document.documentElement.dataset.theme;
      try {
        localStorage.setItem(key, theme);
      } catch {
        // The selection lasts until the page is closed.
      }
    },
  };

  const stored = read();
  if (stored === 'light' || stored === 'dark') document.documentElement.dataset.theme = stored;
})();
