// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net.Sockets;
using Swarm.Networking.Firewall;
using Swarm.Networking.Overlays;
using Swarm.Networking.State;

namespace Swarm.Networking.Internal;

/// <summary>The services that had new connections. It has at most one entry for each service. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ClientNotices
{
    private readonly Lock _gate = new();
    private Dictionary<string, bool> _services = new(StringComparer.Ordinal);

    /// <summary>Called when a client begins to wait. Must return immediately.</summary>
    public Action OnWaiting { get; set; } = static () => { };

    /// <summary>Whether the host notices all clients. False while the kernel does not report them.</summary>
    public bool IsComplete { get; set; } = true;

    internal void Add(string serviceId, bool isWaiting)
    {
        lock (_gate)
        {
            _services[serviceId] = isWaiting || _services.GetValueOrDefault(serviceId);
        }

        if (isWaiting)
        {
            OnWaiting();
        }
    }

    /// <summary>Gets the ids of the services that had new connections since the last call, and for each whether a client had to wait.</summary>
    public Dictionary<string, bool> Take()
    {
        lock (_gate)
        {
            Dictionary<string, bool> taken = _services;
            _services = new(StringComparer.Ordinal);
            return taken;
        }
    }
}
