// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft.Internal;

/// <summary>
/// Generates random bytes for keys, salts and nonces, so that tests can replace the system generator with a deterministic one.
/// Implementations must be thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IRandomBytes
{
    /// <summary>Fills a span with random bytes.</summary>
    /// <param name="bytes">The span to fill.</param>
    void Fill(Span<byte> bytes);
}
