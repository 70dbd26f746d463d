// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft.Internal;

/// <summary>
/// Generates random bytes for keys, salts and nonces. The default is the generator of the operating system. Tests can use bytes that
/// are the same in each run. Implementations must be thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IRandomBytes
{
    /// <summary>Fills a span with random bytes.</summary>
    /// <param name="bytes">The span. It is overwritten completely.</param>
    void Fill(Span<byte> bytes);
}
