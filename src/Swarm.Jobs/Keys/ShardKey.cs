// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Swarm.Jobs;

/// <summary>Finds the shard of an item, for keyed work with <see cref="KeyedWorkOptions.Shards"/>. Thread-safe.</summary>
public static class ShardKey
{
    /// <summary>Gets the key of the shard to which an item belongs.</summary>
    /// <param name="item">Any text, such as the id of a device. It is case-sensitive.</param>
    /// <param name="shards">The number of shards. At least 1.</param>
    /// <returns>A decimal number from 0 to <paramref name="shards"/> - 1.</returns>
    /// <remarks>The hash never changes: the first four bytes of the SHA-256 of the UTF-8 text, as an unsigned big-endian number, modulo the shards.</remarks>
    /// <exception cref="ArgumentOutOfRangeException">The number of shards is below 1.</exception>
    public static string Of(string item, int shards)
    {
        ArgumentNullException.ThrowIfNull(item);
        ArgumentOutOfRangeException.ThrowIfLessThan(shards, 1);
        uint hash = BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(item)));
        return (hash % (uint)shards).ToString(CultureInfo.InvariantCulture);
    }
}
