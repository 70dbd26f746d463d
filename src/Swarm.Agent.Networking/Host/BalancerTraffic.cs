// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Swarm.Networking.Firewall;
using Swarm.Networking.Overlays;

namespace Swarm.Agent.Networking;

/// <summary>Counts the clients that the balancers of this node send to services that scale. Measurements must not overlap.</summary>
/// <param name="state">The state of the node.</param>
/// <param name="worker">Changes the kernel.</param>
/// <param name="networking">Reads the kernel.</param>
internal sealed class BalancerTraffic(NodeState state, KernelWorker worker, HostNetworking networking, TimeProvider time)
{
    // A client that waits is invisible until it repeats its first packet. TCP doubles this pause up to 64 s.
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(70);

    // The services whose last client had to wait, with the time.
    private Dictionary<string, long> _waiting = new(StringComparer.Ordinal);

    // The closed services that the kernel has. Null if they are not known.
    private HashSet<string>? _closed;

    /// <summary>Sets what is called when a client begins to wait.</summary>
    public void WatchClients(Action onClientWaiting) => networking.Clients.OnWaiting = onClientWaiting;

    /// <summary>Closes and opens services, and then counts their clients.</summary>
    /// <returns>The clients by service id.</returns>
    /// <exception cref="UncountedClientsException">The numbers are not known.</exception>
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
            // The kernel still drops the packets of waiting clients.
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
            return services.Count == 0 ? [] : throw new IOException("the node does not know its networks yet");
        }

        if (_closed?.SetEquals(closed) != true)
        {
            _closed = null;
            NetworkingReport report = await worker.ApplyAsync().WaitAsync(cancellationToken);

            // Other errors, such as a port that another program uses, do not change which clients wait.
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

                // The name of a task ends with its id.
                BusyTaskIds = { open[s.ServiceId].Select(static count => count.Key.Backend.Split('.')[^1]) },
                WasUsed = noticed.ContainsKey(s.ServiceId) || _waiting.ContainsKey(s.ServiceId),

                // A node that cannot notice clients must assume one. So the service keeps a task.
                IsClientWaiting = noticed.GetValueOrDefault(s.ServiceId) || (s.ScalesToZero && !networking.Clients.IsComplete),
            },
            StringComparer.Ordinal
        );
    }
}
