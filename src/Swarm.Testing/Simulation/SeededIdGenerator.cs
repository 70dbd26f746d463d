// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Testing;

/// <summary>Creates ids from a seeded random number stream. Equal streams have equal ids. Thread-safe.</summary>
/// <param name="random">The stream. Its owner can also use it, but not while another thread creates an id.</param>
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
