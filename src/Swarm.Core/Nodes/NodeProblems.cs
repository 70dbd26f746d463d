// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Defines how a node reports what does not work on it, for example because its disk is full.</summary>
/// <remarks>
/// The reason is an engine label in the description of the node, because all managers keep these labels. The node removes the label when
/// the problem is solved. The scheduler prefers nodes without <see cref="Label"/>. A problem of the networks has the label
/// <see cref="NetworkDrivers.ProblemLabel"/>. It does not change where tasks run, because many tasks do not need the broken network.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NodeProblems
{
    /// <summary>The engine label with the reason why the node cannot run new tasks now.</summary>
    public const string Label = "swarm.ext.v1.problem";

    /// <summary>The engine label of a node whose container engine has a full disk. It gets no containers.</summary>
    public const string EngineFullLabel = "swarm.ext.v1.engine-full";

    /// <summary>Gets what does not work on a node.</summary>
    /// <param name="description">The description of the node, or null.</param>
    /// <returns>The reason as a text for people. Empty if the node has reported no problem.</returns>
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

        // On other nodes, this label only says why the node has no networks. Most of their users do not need any.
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
