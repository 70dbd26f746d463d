// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>
/// A network diagnostic that a node runs, passed as an argument to a <see cref="RuntimeNames.NetworkCheck"/> task. Immutable and
/// thread-safe.
/// </summary>
/// <param name="Kind">The kind of check.</param>
/// <param name="Target">
/// What to check: a name such as <c>web.front</c>, an IP address, an endpoint such as <c>10.0.1.2:80</c>, a port, or <c>networks</c> for
/// the node itself. Must not contain spaces.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NetworkCheck(NetworkCheckKind Kind, string Target)
{
    /// <summary>Parses a check from its string form.</summary>
    /// <param name="text">The result of <see cref="ToString"/>, for example <c>name web.front</c>.</param>
    /// <returns>The check, or null if the string is malformed.</returns>
    public static NetworkCheck? TryParse(string text)
    {
        string[] parts = text.Split(' ');
        if (parts.Length != 2 || parts[1].Length == 0)
        {
            return null;
        }

        return ParseKind(parts[0]) is { } kind ? new NetworkCheck(kind, parts[1]) : null;
    }

    /// <summary>Formats the check as a string.</summary>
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
