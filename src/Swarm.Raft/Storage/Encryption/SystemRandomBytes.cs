// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // This I/O adapter uses the random generator of the operating system, for keys, salts and nonces.
using System.ComponentModel;
using System.Security.Cryptography;

namespace Swarm.Raft.Internal;

/// <summary>The operating system's cryptographic random number generator.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SystemRandomBytes : IRandomBytes
{
    /// <summary>The singleton instance.</summary>
    public static readonly SystemRandomBytes Instance = new();

    private SystemRandomBytes() { }

    /// <inheritdoc/>
    public void Fill(Span<byte> bytes) => RandomNumberGenerator.Fill(bytes);
}
