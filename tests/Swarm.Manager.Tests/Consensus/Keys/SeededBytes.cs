// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager.Tests.Keys;

/// <summary>Produces the same random bytes on every run.</summary>
internal sealed class SeededBytes(ulong seed)
{
    private readonly SeededRandom _random = new(seed);

    public void Fill(Span<byte> bytes)
    {
        for (int i = 0; i < bytes.Length; i++)
        {
            bytes[i] = (byte)_random.NextUInt64();
        }
    }
}
