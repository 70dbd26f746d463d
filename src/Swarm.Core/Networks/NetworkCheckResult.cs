// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>
/// The result of a <see cref="NetworkCheck"/>. The task that runs the checks outputs one result per line. Immutable and thread-safe.
/// </summary>
/// <param name="Check">The check.</param>
/// <param name="Value">The value described by <see cref="NetworkCheckKind"/>, or empty if there is none. Must not contain spaces.</param>
/// <param name="Error">A single-line error message, or empty if the check succeeded.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NetworkCheckResult(NetworkCheck Check, string Value, string Error)
{
    /// <summary>The value that a <see cref="NetworkCheckKind.Node"/> check reports when the node cannot encrypt its tunnels.</summary>
    public const string CannotEncrypt = "cannot-encrypt";

    private const string NoValue = "-";

    /// <summary>Parses a line of output.</summary>
    /// <returns>The result, or null if the line is malformed.</returns>
    public static NetworkCheckResult? TryParse(string line)
    {
        string[] parts = line.Split(' ', 4);
        if (parts.Length < 3 || NetworkCheck.TryParse($"{parts[0]} {parts[1]}") is not { } check)
        {
            return null;
        }

        string value = parts[2] == NoValue ? "" : parts[2];
        string error = parts.Length == 4 ? parts[3] : "";
        return new NetworkCheckResult(check, value, error);
    }

    /// <summary>Formats the result as a line of output.</summary>
    /// <returns>A line such as <c>name web.front 10.0.1.2</c> or <c>address 10.0.1.5 - no response</c>.</returns>
    public override string ToString() => $"{Check} {(Value.Length == 0 ? NoValue : Value)}{(Error.Length == 0 ? "" : " " + Error)}";
}
