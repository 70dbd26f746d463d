// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>Caches the IP addresses and roles of the cluster's nodes for up to one second. Thread-safe.</summary>
internal sealed class KnownAddresses(SwarmManager manager, TimeProvider time)
{
    // Cached because every new connection is checked and a cluster can have thousands of nodes.
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(1);

    private volatile Copy? _copy;

    public CallerRole GetRole(IPAddress address)
    {
        if (_copy is not { } copy || time.GetElapsedTime(copy.Time) >= MaxAge)
        {
            copy = new Copy(Read(), time.GetTimestamp());
            _copy = copy;
        }

        return copy.Roles.GetValueOrDefault(address);
    }

    private Dictionary<IPAddress, CallerRole> Read()
    {
        var roles = new Dictionary<IPAddress, CallerRole>();
        foreach (Node node in manager.Writer.Committed.All<Node>())
        {
            Add(node.Status?.Addr ?? "", node.Role == NodeRole.Manager ? CallerRole.Manager : CallerRole.Worker);
        }

        foreach (string address in manager.Consensus.Members.All.Select(static member => member.Addr))
        {
            Add(address, CallerRole.Manager);
        }

        return roles;

        void Add(string text, CallerRole role)
        {
            if (IPEndPoint.TryParse(text, out IPEndPoint? endPoint) && roles.GetValueOrDefault(endPoint.Address) != CallerRole.Manager)
            {
                roles[endPoint.Address] = role;
            }
        }
    }

    private sealed record Copy(Dictionary<IPAddress, CallerRole> Roles, long Time);
}
