// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api.Ext;

namespace Swarm.Agent.Networking;

/// <summary>An immutable snapshot of the network state received from the managers. Do not modify the messages it holds.</summary>
/// <param name="Address">This node's data path address.</param>
/// <param name="Networks">This node's overlay networks.</param>
/// <param name="Tasks">This node's tasks.</param>
/// <param name="Services">The services on those networks.</param>
/// <param name="Hosts">The other nodes reported by the managers. Gossip about their tasks is ignored.</param>
internal sealed record LocalContent(
    IPAddress Address,
    IReadOnlyCollection<NodeNetwork> Networks,
    IReadOnlyCollection<NetworkTask> Tasks,
    IReadOnlyCollection<NetworkService> Services,
    IReadOnlyCollection<NetworkHost> Hosts
)
{
    /// <summary>
    /// The Docker hosts and containers known to the previous run, if any. Read from the first snapshot only, and used until the engines
    /// send their endpoints.
    /// </summary>
    public IReadOnlyList<NetworkChange> Engines { get; init; } = [];

    /// <summary>
    /// Carries over removed services whose tasks are still running, because Docker needs a task's record to stay consistent until it stops.
    /// </summary>
    /// <param name="before">The previous snapshot, or null.</param>
    public LocalContent WithRemovedServices(LocalContent? before)
    {
        HashSet<string> missing = [.. Tasks.Select(static t => t.ServiceId)];
        missing.ExceptWith(Services.Select(static s => s.Id));
        NetworkService[] removed = [.. (before?.Services ?? []).Where(s => missing.Contains(s.Id))];
        return removed.Length == 0 ? this : this with { Services = [.. Services, .. removed] };
    }
}
