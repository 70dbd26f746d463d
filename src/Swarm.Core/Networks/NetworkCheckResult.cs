// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>
/// The result of a <see cref="NetworkCheck"/>. The task that ran the check writes it to its output, one line for each result. Immutable and
/// thread-safe.
/// </summary>
/// <param name="Check">The check.</param>
/// <param name="Value">The value, without spaces. <see cref="NetworkCheckKind"/> describes it. Empty if there is none.</param>
/// <param name="Error">The reason why the check failed, in one line. Empty if it succeeded.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NetworkCheckResult(NetworkCheck Check, string Value, string Error)
{
    /// <summary>The value of <see cref="NetworkCheckKind.Node"/> if the node cannot encrypt its tunnels.</summary>
    public const string CannotEncrypt = "cannot-encrypt";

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
