// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net.Sockets;
using Swarm.Networking.Firewall;
using Swarm.Networking.Overlays;
using Swarm.Networking.State;

namespace Swarm.Networking.Internal;

/// <summary>Tracks which services have received new connections, keeping at most one entry per service. This type is thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ClientActivityTracker
{
    private readonly Lock _gate = new();
    private Dictionary<string, bool> _services = new(StringComparer.Ordinal);

    /// <summary>Gets or sets a callback invoked when a client starts waiting for a task. It must not block.</summary>
    public Action OnWaiting { get; set; } = static () => { };

    /// <summary>
    /// Gets or sets whether client detection is working on all networks. The value is false while the kernel is not reporting connections.
    /// </summary>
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

    /// <summary>
    /// Returns the IDs of services that have received connections since the last call, each with a flag indicating whether a client had to
    /// wait.
    /// </summary>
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
