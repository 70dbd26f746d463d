// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Defines how a node reports problems such as a full disk.</summary>
/// <remarks>
/// Problems are reported as engine labels, which all managers preserve, and the node removes them when it recovers. The scheduler prefers
/// nodes without <see cref="Label"/>. Network problems use <see cref="NetworkDrivers.ProblemLabel"/> and do not affect placement, because
/// many tasks do not need the failed network.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NodeProblems
{
    /// <summary>The engine label that explains why the node currently cannot run new tasks.</summary>
    public const string Label = "swarm.ext.v1.problem";

    /// <summary>The engine label indicating that the container engine's disk is full. No containers are scheduled on such a node.</summary>
    public const string EngineFullLabel = "swarm.ext.v1.engine-full";

    private const string SetupPrefix = "swarm.ext.v1.needs-setup.";

    /// <summary>Gets the engine label that explains why a runtime's executor cannot work until the node is set up differently.</summary>
    public static string GetSetupLabel(string runtime) => SetupPrefix + runtime;

    /// <summary>Gets whether a node has a <see cref="GetSetupLabel"/> label.</summary>
    public static bool HasSetupProblem(this Node? node) =>
        node?.Description?.Engine?.Labels.Keys.Any(static key => key.StartsWith(SetupPrefix, StringComparison.Ordinal)) == true;

    /// <summary>Gets the problem that a node has reported.</summary>
    /// <param name="description">The node description, or null.</param>
    /// <returns>A human-readable message, or an empty string if no problem was reported.</returns>
    public static string GetProblem(this NodeDescription? description)
    {
        if (description?.Engine is not { } engine)
        {
            return "";
        }

        if (engine.Labels.TryGetValue(Label, out string? reason))
        {
            return reason;
        }

        // Without the overlay driver, the label only explains why networking is unavailable, which most users of such nodes do not need.
        if (
            engine.Plugins.Contains(NetworkDrivers.Describe(NetworkObjects.Overlay))
            && engine.Labels.TryGetValue(NetworkDrivers.ProblemLabel, out reason)
        )
        {
            return reason;
        }

        return "";
    }
}
