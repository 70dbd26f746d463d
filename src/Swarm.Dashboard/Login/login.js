// SPDX-License-Identifier: Apache-2.0
// Redeems the code in the URL fragment, then opens the dashboard.
import { readSession, removeSession, storeSession, withSession } from "./scripts/session.js";

const status = document.getElementById("status");
addEventListener("hashchange", open); // Opening a new link in the same tab changes only the fragment.
await open();

async function open() {
  // A fragment that starts with a slash is a dashboard route.
  const place = location.hash.startsWith("#/") ? location.hash : "";
  const code = place ? "" : location.hash.slice(1);
  if (code) {
    // The code is single-use, so drop it from the history.
    history.replaceState(null, "", location.pathname);
  }

  const problem = code && await use(code);

  // An earlier session may still be valid even if the link was already used.
  const access = readSession() && await fetch("api/access", { headers: withSession() }).catch(() => null);
  if (access?.ok) {
    location.replace("./" + place);
  } else if (problem) {
    status.textContent = problem;
  } else if (access?.status === 401) {
    removeSession();
    status.textContent = `Your session has expired. ${status.textContent}`;
  }
}

/** Signs the user in. Returns the reason on failure. */
async function use(code) {
  try {
    const response = await fetch("login", {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      body: JSON.stringify({ code }),
    });
    const result = await response.json();
    if (!response.ok) return result.error;
    storeSession(result.accessToken);
    return "";
  } catch (error) {
    return error.name === "SecurityError"
      ? "Your browser is blocking storage for this site. Allow site data in the browser settings, then create a new link."
      : "The dashboard is not responding. Check that it is running, then open the link again.";
  }
}
