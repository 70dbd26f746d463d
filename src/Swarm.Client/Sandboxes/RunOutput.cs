// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.Client;

/// <summary>What a program wrote to one of its output streams. Immutable.</summary>
public sealed class RunOutput
{
    /// <summary>Gets the exact bytes.</summary>
    public ReadOnlyMemory<byte> Bytes { get; init; }

    /// <summary>Gets whether the end may be missing, because it exceeded the output limit or could not be read from the node.</summary>
    public bool IsTruncated { get; init; }

    /// <summary>Gets the bytes decoded as UTF-8. Invalid sequences become U+FFFD.</summary>
    public string Text => field ??= Encoding.UTF8.GetString(Bytes.Span);

    /// <summary>Returns <see cref="Text"/>.</summary>
    /// <returns>The decoded output.</returns>
    public override string ToString() => Text;
}
