// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Security.Cryptography;
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>
/// The content of a manager's key file: the data keys and the unlock key. Immutable. A change creates a new key ring, which takes effect
/// after it was written to disk.
/// </summary>
/// <param name="Keys">The data keys, newest first. At least one. The first key encrypts new data.</param>
/// <param name="UnlockKey">The key that encrypts the file. Null if the manager is not locked.</param>
/// <param name="Version">The version of the cluster object that contained <paramref name="UnlockKey"/>. 0 if no version was applied
/// yet.</param>
internal sealed record KeyRing(IReadOnlyList<DataKey> Keys, UnlockKey? UnlockKey, ulong Version)
{
    /// <summary>The maximum number of data keys. The limit is reached only if many key changes do not complete.</summary>
    internal const int MaxKeys = 64;

    internal DataKey Current => Keys[0];

    internal bool IsLocked => UnlockKey is not null;

    internal bool CanAddKey => Keys.Count < MaxKeys;

    internal KeyRing WithNewKey(DataKey key) => this with { Keys = [key, .. Keys] };

    /// <summary>
    /// Applies the unlock key of the cluster. Returns null if nothing changes, or if the version is older than the applied version.
    /// </summary>
    /// <param name="key">The unlock key. Null if managers are not locked.</param>
    /// <param name="version">The version of the cluster object.</param>
    /// <param name="fresh">A new data key. Used if the key ring is not full.</param>
    internal KeyRing? ApplyUnlockKey(UnlockKey? key, ulong version, DataKey fresh)
    {
        // At its start, a manager reads old entries of the log again. They can contain unlock keys that were replaced later.
        if (version < Version)
        {
            return null;
        }

        if (Equals(key, UnlockKey))
        {
            // A new manager first receives the current key, and then reads older keys from the log.
            return Version == 0 && version > 0 ? this with { Version = version } : null;
        }

        // The data keys were stored without encryption, or encrypted with a key that is no longer trusted. So new data needs a new data
        // key.
        KeyRing keys = key is not null && CanAddKey ? WithNewKey(fresh) : this;
        return keys with { UnlockKey = key, Version = version };
    }

    /// <summary>Removes the data keys that are no longer used. Returns null if all keys are still used.</summary>
    /// <param name="inUse">The ids of the keys that are still used.</param>
    internal KeyRing? Retire(IReadOnlyCollection<uint> inUse)
    {
        // Keep all keys that are newer than the oldest used key. If the keys changed while a snapshot was written, that snapshot reports
        // only its first key.
        int oldest = 0;
        for (int i = 1; i < Keys.Count; i++)
        {
            oldest = inUse.Contains(Keys[i].Id) ? i : oldest;
        }

        return oldest + 1 < Keys.Count ? this with { Keys = [.. Keys.Take(oldest + 1)] } : null;
    }
}

/// <summary>A key that encrypts the log of a manager. Its id is derived from its bytes, so different keys have different ids.</summary>
internal sealed class DataKey
{
    private readonly byte[] _material;

    internal DataKey(ReadOnlySpan<byte> material)
    {
        _material = material.ToArray();
        Span<byte> id = stackalloc byte[sizeof(uint)];
        HKDF.Expand(HashAlgorithmName.SHA256, _material, id, "swarm data key, id"u8);
        Id = BinaryPrimitives.ReadUInt32LittleEndian(id);
    }

    internal uint Id { get; }

    internal ReadOnlySpan<byte> Material => _material;

    /// <summary>Creates a random key. Its id is not 0 and differs from the ids of the other keys.</summary>
    internal static DataKey Create(IRandomBytes random, IReadOnlyList<DataKey> others)
    {
        Span<byte> material = stackalloc byte[AesGcmLogCipher.KeyBytes];
        while (true)
        {
            random.Fill(material);
            var key = new DataKey(material);
            if (key.Id != 0 && others.All(o => o.Id != key.Id))
            {
                return key;
            }
        }
    }

    /// <summary>Derives a key for a purpose other than the log.</summary>
    internal byte[] Derive(ReadOnlySpan<byte> purpose)
    {
        byte[] key = new byte[AesGcmLogCipher.KeyBytes];
        HKDF.Expand(HashAlgorithmName.SHA256, _material, key, purpose);
        return key;
    }
}
