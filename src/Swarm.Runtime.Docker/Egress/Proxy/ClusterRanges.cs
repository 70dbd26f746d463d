// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using Docker.DotNet;
using Swarm.Core;
using Swarm.Runtime.Docker.Networks;

namespace Swarm.Runtime.Docker.Egress;

/// <summary>Caches the addresses of the cluster's nodes, this machine's interfaces and the engine's networks. Thread-safe.</summary>
internal sealed class ClusterRanges(EngineNetworks networks, TimeProvider time)
{
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private volatile IPNetwork[]? _ranges;
    private Task _refreshing = Task.CompletedTask;
    private long? _refreshedAt;

    /// <summary>Gets the ranges. While a manager or the engine is unreachable, the last list stays in effect.</summary>
    public async Task<IReadOnlyList<IPNetwork>> GetAsync(ITaskDependencies cluster, CancellationToken stop)
    {
        while (true)
        {
            Task refreshing;
            lock (_lock)
            {
                TimeSpan interval = _ranges is null ? Patience : MaxAge;
                if (_refreshing.IsCompleted && (_refreshedAt is not { } at || time.GetElapsedTime(at) >= interval))
                {
                    _refreshedAt = time.GetTimestamp();
                    _refreshing = Task.Run(() => RefreshAsync(cluster), CancellationToken.None);
                }

                refreshing = _refreshing;
            }

            await refreshing.WaitAsync(Patience, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_ranges is { } ranges)
            {
                return ranges;
            }

            await Task.Delay(Patience / 10, time, stop);
        }
    }

    private async Task RefreshAsync(ITaskDependencies cluster)
    {
        try
        {
            IEnumerable<IPAddress> own = NetworkInterface
                .GetAllNetworkInterfaces()
                .SelectMany(static adapter => adapter.GetIPProperties().UnicastAddresses)
                .Select(static unicast => unicast.Address);
            IEnumerable<IPNetwork> nodes = own.Concat(await cluster.GetNodeAddressesAsync())
                .Select(static address => address.GetAddressBytes())
                .Select(static bytes => new IPNetwork(new IPAddress(bytes), bytes.Length * 8));
            IEnumerable<IPNetwork> containers = (await networks.ListAsync(CancellationToken.None)).SelectMany(static network =>
                EngineNetworkPlanner.GetSubnets(network.IPAM)
            );
            _ranges = [.. nodes, .. containers];
        }
        catch (Exception e) when (e is TaskControllerException or SwarmException or DockerApiException)
        {
            // The agent already reports an unreachable manager or engine.
        }
    }
}
