// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>Creates ids from a seeded random number stream. Equal streams have equal ids. Not thread-safe.</summary>
/// <param name="random">The stream. Its owner can also use it.</param>
public sealed class SeededIdGenerator(SeededRandom random) : IIdGenerator
{
    /// <inheritdoc/>
    public string NewId()
    {
        Span<byte> bytes = stackalloc byte[SwarmId.RandomBytes];
        random.NextBytes(bytes);
        return SwarmId.Format(bytes);
    }
}
