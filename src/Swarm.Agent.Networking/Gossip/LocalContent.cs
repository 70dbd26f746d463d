// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api.Ext;

namespace Swarm.Agent.Networking;

/// <summary>The content of the node's networks, as managers sent it. Immutable: do not change the messages later.</summary>
/// <param name="Address">The address of this node for traffic between tasks.</param>
/// <param name="Networks">The overlay networks of this node.</param>
/// <param name="Tasks">The tasks of this node.</param>
/// <param name="Services">The services of these networks.</param>
/// <param name="Hosts">The other nodes that managers sent. Their tasks are not received from Docker Engines again.</param>
internal sealed record LocalContent(
    IPAddress Address,
    IReadOnlyCollection<NodeNetwork> Networks,
    IReadOnlyCollection<NetworkTask> Tasks,
    IReadOnlyCollection<NetworkService> Services,
    IReadOnlyCollection<NetworkHost> Hosts
)
{
    /// <summary>
    /// What an earlier run of the program knew about Docker Engines. Used in the first call, until the engines have sent their endpoints.
    /// Default: nothing.
    /// </summary>
    public IReadOnlyList<NetworkChange> Engines { get; init; } = [];

    /// <summary>
    /// Adds services that were removed, but whose tasks have not stopped. Docker Engines need the same description of a task until the end.
    /// </summary>
    /// <param name="before">The content before, or null.</param>
    public LocalContent WithRemovedServices(LocalContent? before)
    {
        HashSet<string> missing = [.. Tasks.Select(static t => t.ServiceId)];
        missing.ExceptWith(Services.Select(static s => s.Id));
        NetworkService[] removed = [.. (before?.Services ?? []).Where(s => missing.Contains(s.Id))];
        return removed.Length == 0 ? this : this with { Services = [.. Services, .. removed] };
    }
}
