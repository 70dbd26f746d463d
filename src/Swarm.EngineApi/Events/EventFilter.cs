// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Events;

/// <summary>Filters events the way Docker does. Immutable.</summary>
/// <param name="filters">The client's filters. As in Docker, unknown keys are ignored.</param>
internal sealed class EventFilter(Filters filters)
{
    // These keys apply to every event type: 'container=web' also matches a service named web.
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

    // These actions are followed by a colon and details, so they are matched by prefix.
    private static readonly string[] LongActions = ["health_status", "exec_create", "exec_start"];

    /// <summary>Checks whether a cluster event passes the filters.</summary>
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
