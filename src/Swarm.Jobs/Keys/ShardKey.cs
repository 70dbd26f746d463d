// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Swarm.Jobs;

/// <summary>Maps items to shards, for keyed work that uses <see cref="KeyedWorkOptions.Shards"/>. Thread-safe.</summary>
public static class ShardKey
{
    /// <summary>Gets the shard key for an item.</summary>
    /// <param name="item">A case-sensitive string, such as a device id.</param>
    /// <param name="shards">The number of shards. At least 1.</param>
    /// <returns>A decimal number from 0 to <paramref name="shards"/> - 1.</returns>
    /// <remarks>
    /// The hash is stable: the first four bytes of the UTF-8 string's SHA-256, read as an unsigned big-endian integer, modulo the shard
    /// count.
    /// </remarks>
    /// <exception cref="ArgumentOutOfRangeException">The shard count is less than 1.</exception>
    public static string Of(string item, int shards)
    {
        ArgumentNullException.ThrowIfNull(item);
        ArgumentOutOfRangeException.ThrowIfLessThan(shards, 1);
        uint hash = BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(item)));
        return (hash % (uint)shards).ToString(CultureInfo.InvariantCulture);
    }
}
