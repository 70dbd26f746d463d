// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Defines which host names the constraint <c>node.hostname</c> accepts. A node reports its host name itself. So a node that reports the name
/// of another node would get the tasks and secrets of that node.
/// </summary>
/// <remarks>
/// The managers write the <see cref="OwnerLabel"/>. An operator can confirm the name with the <see cref="ConfirmedLabel"/>, which nodes cannot
/// change.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NodeHostnames
{
    /// <summary>The engine label of a node whose host name belongs to another node. It starts with the id of the other node.</summary>
    public const string OwnerLabel = "swarm.ext.v1.hostname-owner";

    /// <summary>The node label with which an operator confirms a host name. Its value is the host name.</summary>
    internal const string ConfirmedLabel = "swarm.ext.v1.hostname";

    /// <summary>Gets the host name that placement constraints use.</summary>
    /// <returns>The name. Empty if the node has none, or if the name belongs to another node.</returns>
    public static string GetConfirmedHostname(this Node node) => GetOwner(node).Length == 0 ? node.Description?.Hostname ?? "" : "";

    /// <summary>Gets why the constraint <c>node.hostname</c> does not accept the host name of a node.</summary>
    /// <returns>The reason as a text for people. Empty if the constraint accepts the name.</returns>
    public static string GetHostnameProblem(this Node node) =>
        GetOwner(node) is { Length: > 0 } owner
            ? $"its host name belongs to node {owner}, so node.hostname does not match it. If this machine replaces that node, "
                + "remove that node. Otherwise, rename this machine, or confirm the name with "
                + $"\"swarmctl node update {node.Id} --label-add {ConfirmedLabel}={node.Description.Hostname}\""
            : "";

    private static string GetOwner(Node node)
    {
        string name = node.Description?.Hostname ?? "";
        bool isConfirmed =
            node.Spec?.Annotations?.Labels.TryGetValue(ConfirmedLabel, out string? confirmed) == true
            && string.Equals(confirmed, name, StringComparison.OrdinalIgnoreCase);
        return !isConfirmed && node.Description?.Engine?.Labels.TryGetValue(OwnerLabel, out string? owner) == true
            ? owner.Split(' ')[0]
            : "";
    }
}
