// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Swarm.Networking.Firewall;
using Swarm.Networking.Overlays;

namespace Swarm.Agent.Networking;

/// <summary>
/// Measures client traffic to autoscaled services through this node's load balancers. Measurements must not run concurrently.
/// </summary>
/// <param name="state">The node's networking state.</param>
/// <param name="worker">Applies changes to the kernel.</param>
/// <param name="networking">Reads connection counts from the kernel.</param>
internal sealed class BalancerTraffic(NodeState state, KernelWorker worker, HostNetworking networking, TimeProvider time)
{
    // A waiting client is visible only when it retransmits its SYN, and TCP backs off for up to 64 s.
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(70);

    // Services whose most recent client had to wait, and when it was seen.
    private Dictionary<string, long> _waiting = new(StringComparer.Ordinal);

    // The services that the kernel has closed to new clients, or null if unknown.
    private HashSet<string>? _closed;

    /// <summary>Sets the callback to invoke when a client starts waiting.</summary>
    public void WatchClients(Action onClientWaiting) => networking.Clients.OnWaiting = onClientWaiting;

    /// <summary>Updates which services are closed to new clients, then measures their traffic.</summary>
    /// <returns>The traffic, keyed by service ID.</returns>
    /// <exception cref="UncountedClientsException">The clients could not be counted.</exception>
    public async Task<Dictionary<string, ServiceTraffic>> MeasureAsync(
        IReadOnlyList<ScaledService> services,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return Describe(services, await CountAsync(services, cancellationToken));
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // Report waiting clients anyway, because the kernel is still dropping their packets.
            throw new UncountedClientsException(
                [.. Describe(services, []).Where(static s => s.Value.IsClientWaiting).Select(static s => s.Key)],
                e
            );
        }
    }

    private async Task<Dictionary<(string Service, string Backend), long>> CountAsync(
        IReadOnlyList<ScaledService> services,
        CancellationToken cancellationToken
    )
    {
        HashSet<string> closed = [.. services.Where(static s => s.IsClosed).Select(static s => s.ServiceId)];
        state.SetClosed(closed);
        if (state.IsKernelUnknown)
        {
            _closed = null;
            return services.Count == 0 ? [] : throw new IOException("the node has not received its network configuration yet");
        }

        if (_closed?.SetEquals(closed) != true)
        {
            _closed = null;
            NetworkingReport report = await worker.ApplyAsync().WaitAsync(cancellationToken);

            // Other errors, such as port conflicts, don't affect which clients are held back.
            _closed = report.Failures.FirstOrDefault(static f => f is FirewallException or not IOException) is { } failure
                ? throw new IOException(failure.Message, failure)
                : closed;
        }

        HashSet<string> ids = [.. services.Select(static s => s.ServiceId)];
        return await Task.Run(() => networking.CountConnections(ids), cancellationToken);
    }

    private Dictionary<string, ServiceTraffic> Describe(
        IReadOnlyList<ScaledService> services,
        Dictionary<(string Service, string Backend), long> counts
    )
    {
        var open = counts.ToLookup(static count => count.Key.Service);
        Dictionary<string, bool> noticed = networking.Clients.Take();
        _waiting = _waiting
            .Where(w => !noticed.ContainsKey(w.Key) && time.GetElapsedTime(w.Value) < MaxPause)
            .Concat(noticed.Where(static n => n.Value).Select(n => KeyValuePair.Create(n.Key, time.GetTimestamp())))
            .ToDictionary(StringComparer.Ordinal);
        return services.ToDictionary(
            static s => s.ServiceId,
            s => new ServiceTraffic
            {
                OpenConnections = (ulong)open[s.ServiceId].Sum(static count => count.Value),

                // A task's name ends with its ID.
                BusyTaskIds = { open[s.ServiceId].Select(static count => count.Key.Backend.Split('.')[^1]) },
                WasUsed = noticed.ContainsKey(s.ServiceId) || _waiting.ContainsKey(s.ServiceId),

                // If the node can't detect clients, assume one is waiting so that the service doesn't scale to zero.
                IsClientWaiting = noticed.GetValueOrDefault(s.ServiceId) || (s.ScalesToZero && !networking.Clients.IsComplete),
            },
            StringComparer.Ordinal
        );
    }
}
