// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api.Objects;
using Swarm.Manager;

namespace Swarm.Hosting;

/// <summary>Caches the IP addresses of the cluster's nodes for up to one second. Thread-safe.</summary>
internal sealed class KnownAddresses(SwarmManager manager, TimeProvider time)
{
    // Cached because every new connection is checked and a cluster can have thousands of nodes.
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(1);

    private volatile Copy? _copy;

    public bool Contains(IPAddress address)
    {
        if (_copy is not { } copy || time.GetElapsedTime(copy.Time) >= MaxAge)
        {
            copy = new Copy(Read(), time.GetTimestamp());
            _copy = copy;
        }

        return copy.Addresses.Contains(address);
    }

    private HashSet<IPAddress> Read()
    {
        IEnumerable<string> ofNodes = manager.Writer.Committed.All<Node>().Select(static node => node.Status?.Addr ?? "");
        IEnumerable<string> ofManagers = manager.Consensus.Members.All.Select(static member => member.Addr);
        return [.. ofNodes.Concat(ofManagers).Select(Parse).OfType<IPAddress>()];
    }

    private static IPAddress? Parse(string text) => IPEndPoint.TryParse(text, out IPEndPoint? endPoint) ? endPoint.Address : null;

    private sealed record Copy(HashSet<IPAddress> Addresses, long Time);
}
