// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Events;

/// <summary>Selects events as Docker does. Immutable.</summary>
/// <param name="filters">The filters of the client. Docker ignores unknown keys.</param>
internal sealed class EventFilter(Filters filters)
{
    // Each key matches events of all types: the filter 'container=web' also selects events of a service with this name.
    private static readonly string[] ObjectKeys =
    [
        "daemon",
        "container",
        "plugin",
        "volume",
        "network",
        "node",
        "service",
        "secret",
        "config",
    ];

    // The actions of these events continue after a colon.
    private static readonly string[] LongActions = ["health_status", "exec_create", "exec_start"];

    /// <summary>Gets whether the client receives an event of the cluster.</summary>
    public bool Matches(DockerEvent e)
    {
        string name = e.Actor.Attributes.GetValueOrDefault("name", "");
        return MatchesAction(e.Action)
            && filters.Matches("type", e.Type)
            && filters.Matches("scope", e.Scope)
            && filters.Matches("image", e.Actor.Id)
            && filters.MatchesLabels("label", e.Actor.Attributes)
            && Array.TrueForAll(ObjectKeys, key => filters.MatchesPrefix(key, e.Actor.Id) || filters.MatchesPrefix(key, name));
    }

    private bool MatchesAction(string action) =>
        filters["event"].Intersect(LongActions).Any() ? filters.MatchesPrefix("event", action) : filters.Matches("event", action);
}
