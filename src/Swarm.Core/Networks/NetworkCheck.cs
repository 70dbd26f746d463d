// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>
/// A check that a node runs in its networks. Checks are the arguments of tasks of the kind <see cref="RuntimeNames.NetworkCheck"/>.
/// Immutable and thread-safe.
/// </summary>
/// <param name="Kind">The kind of check.</param>
/// <param name="Target">
/// The checked item, without spaces: a name such as <c>web.front</c>, an IP address, an address with a port such as <c>10.0.1.2:80</c>, a
/// port, or <c>networks</c> for the node.
/// </param>
internal sealed record NetworkCheck(NetworkCheckKind Kind, string Target)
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

/// <summary>The kinds of checks that a node can run in its networks.</summary>
internal enum NetworkCheckKind
{
    /// <summary>Looks up a name, as a task does. The value of the result is the list of addresses, separated by commas.</summary>
    Name,

    /// <summary>
    /// Sends small and large packets to an address. The value of the result is the size of the largest packet in bytes that arrived.
    /// </summary>
    Address,

    /// <summary>Connects to an address and TCP port, as a task does.</summary>
    Connection,

    /// <summary>Connects to a published TCP port of the node, from the node itself.</summary>
    Port,

    /// <summary>Asks the node for errors of its networks. The error of the result contains all of them.</summary>
    Node,
}

/// <summary>
/// The result of a <see cref="NetworkCheck"/>. The task that ran the check writes it to its output, one line for each result. Immutable and
/// thread-safe.
/// </summary>
/// <param name="Check">The check.</param>
/// <param name="Value">The value, without spaces. <see cref="NetworkCheckKind"/> describes it. Empty if there is none.</param>
/// <param name="Error">The reason why the check failed, in one line. Empty if it succeeded.</param>
internal sealed record NetworkCheckResult(NetworkCheck Check, string Value, string Error)
{
    private const string NoValue = "-";

    /// <summary>Parses a line of output.</summary>
    /// <returns>The result. Null if the line has another format.</returns>
    public static NetworkCheckResult? TryParse(string line) =>
        line.Split(' ', 4) is [var kind, var target, var value, .. var error] && NetworkCheck.TryParse($"{kind} {target}") is { } check
            ? new NetworkCheckResult(check, value == NoValue ? "" : value, string.Concat(error))
            : null;

    /// <summary>Creates the line of output.</summary>
    /// <returns>For example <c>name web.front 10.0.1.2</c>, or <c>address 10.0.1.5 - no response</c>.</returns>
    public override string ToString() => $"{Check} {(Value.Length == 0 ? NoValue : Value)}{(Error.Length == 0 ? "" : " " + Error)}";
}
