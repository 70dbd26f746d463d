// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.Store.Writer;

/// <summary>The 64-bit FNV-1a (Fowler-Noll-Vo) hash. Unlike .NET hash codes, it is stable across processes.</summary>
internal static class StableHash
{
    public static ulong Of(ReadOnlySpan<byte> bytes)
    {
        ulong hash = 14695981039346656037;
        foreach (byte b in bytes)
        {
            hash = (hash ^ b) * 1099511628211;
        }

        return hash;
    }

    public static ulong Of(string text) => Of(Encoding.UTF8.GetBytes(text));
}
