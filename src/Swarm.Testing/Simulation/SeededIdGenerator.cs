// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Testing;

/// <summary>Generates reproducible IDs from a seeded random number stream. This type is thread-safe.</summary>
/// <param name="random">The stream. The caller may keep using it, but not concurrently with ID generation.</param>
internal sealed class SeededIdGenerator(SeededRandom random) : IIdGenerator
{
    private readonly Lock _gate = new();

    /// <inheritdoc/>
    public string NewId()
    {
        Span<byte> bytes = stackalloc byte[SwarmId.RandomBytes];
        lock (_gate)
        {
            random.NextBytes(bytes);
        }

        return SwarmId.Format(bytes);
    }
}
