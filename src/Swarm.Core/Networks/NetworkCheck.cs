// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>
/// A check that a node runs in its networks. Checks are the arguments of tasks of the kind <see cref="RuntimeNames.NetworkCheck"/>.
/// Immutable and thread-safe.
/// </summary>
/// <param name="Kind">The kind of check.</param>
/// <param name="Target">
/// The checked item, without spaces: a name such as <c>web.front</c>, an IP address, an address with a port such as <c>10.0.1.2:80</c>, a
/// port, or <c>networks</c> for the node.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NetworkCheck(NetworkCheckKind Kind, string Target)
{
    /// <summary>Parses the text of a check.</summary>
    /// <param name="text">The result of <see cref="ToString"/>, for example <c>name web.front</c>.</param>
    /// <returns>The check. Null if the text has another format.</returns>
    public static NetworkCheck? TryParse(string text) =>
        text.Split(' ') is [var kind, { Length: > 0 } target] && ParseKind(kind) is { } known ? new NetworkCheck(known, target) : null;

    /// <summary>Creates the text of the check.</summary>
    /// <returns>The kind and the target, for example <c>name web.front</c>.</returns>
    public override string ToString() => $"{NameOf(Kind)} {Target}";

    // Nodes and clients can have different versions, so these names must not change.
    private static string NameOf(NetworkCheckKind kind) =>
        kind switch
        {
            NetworkCheckKind.Name => "name",
            NetworkCheckKind.Address => "address",
            NetworkCheckKind.Connection => "connection",
            NetworkCheckKind.Port => "port",
            _ => "node",
        };

    private static NetworkCheckKind? ParseKind(string name) =>
        name switch
        {
            "name" => NetworkCheckKind.Name,
            "address" => NetworkCheckKind.Address,
            "connection" => NetworkCheckKind.Connection,
            "port" => NetworkCheckKind.Port,
            "node" => NetworkCheckKind.Node,
            _ => null,
        };
}
