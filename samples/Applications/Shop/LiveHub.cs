// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.SignalR;

namespace Swarm.Samples.Shop;

/// <summary>Shows staff live activity from all hosts.</summary>
internal sealed class LiveHub : Hub
{
    // A real page would use the SignalR client library. This one implements the protocol directly to stay self-contained.
    public static readonly string Page = """
        <!doctype html><html lang="en"><title>Shop</title><h1>Connecting…</h1><ul></ul>
        <script>
          const socket = new WebSocket(`${location.origin.replace('http', 'ws')}/live`);
          const send = (message) => socket.send(`${JSON.stringify(message)}\x1e`);
          socket.onopen = () => { send({ protocol: 'json', version: 1 }); setInterval(() => send({ type: 6 }), 10_000); };
          socket.onclose = () => document.querySelector('h1').textContent = 'Disconnected. Reload the page';
          socket.onmessage = ({ data }) => data.split('\x1e').filter(Boolean).map(JSON.parse).forEach(({ target, arguments: values }) => {
            document.querySelector('h1').textContent = 'Live from all hosts';
            if (target === 'news') document.querySelector('ul').prepend(Object.assign(document.createElement('li'), { textContent: values[0] }));
            document.querySelector('li:nth-child(51)')?.remove();
          });
        </script>
        """.ReplaceLineEndings("\n");

    /// <summary>Broadcasts a staff member's message to all clients.</summary>
    public Task Say(string text) => Clients.All.SendAsync("news", text);
}
