// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Determines which host names the <c>node.hostname</c> constraint trusts. Host names are self-reported, so a node could otherwise claim
/// another node's name and receive its tasks and secrets.
/// </summary>
/// <remarks>
/// Managers flag a duplicate name with <see cref="OwnerLabel"/>. An operator can override this with <see cref="ConfirmedLabel"/>, which
/// nodes cannot change.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NodeHostnames
{
    /// <summary>The engine label that marks a host name as belonging to another node. Its value starts with that node's ID.</summary>
    public const string OwnerLabel = "swarm.ext.v1.hostname-owner";

    /// <summary>The node label that an operator sets to the host name to confirm it.</summary>
    internal const string ConfirmedLabel = "swarm.ext.v1.hostname";

    /// <summary>Gets the host name that placement constraints use.</summary>
    /// <returns>The host name, or an empty string if it is missing or belongs to another node.</returns>
    public static string GetConfirmedHostname(this Node node) => GetOwner(node).Length == 0 ? node.Description?.Hostname ?? "" : "";

    /// <summary>Explains why the <c>node.hostname</c> constraint ignores a node's host name.</summary>
    /// <returns>A human-readable reason, or an empty string if the name is accepted.</returns>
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
