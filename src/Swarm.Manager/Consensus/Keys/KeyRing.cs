// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Security.Cryptography;
using Swarm.Raft.Storage;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>
/// An immutable set of a manager's data keys and unlock key. Each change produces a new key ring, which takes effect once it has been
/// written to disk.
/// </summary>
/// <param name="Keys">One or more data keys, newest first. The first key encrypts new data.</param>
/// <param name="UnlockKey">The key that encrypts the file, or null if the manager is not locked.</param>
/// <param name="Version">The cluster object version that <paramref name="UnlockKey"/> came from, or 0 if none has been applied.</param>
internal sealed record KeyRing(IReadOnlyList<DataKey> Keys, UnlockKey? UnlockKey, ulong Version)
{
    /// <summary>The maximum number of data keys, reached only if many key rotations are left unfinished.</summary>
    internal const int MaxKeys = 64;

    internal DataKey Current => Keys[0];

    internal bool IsLocked => UnlockKey is not null;

    internal bool CanAddKey => Keys.Count < MaxKeys;

    internal KeyRing WithNewKey(DataKey key) => this with { Keys = [key, .. Keys] };

    /// <summary>Applies the cluster's unlock key. Returns null if nothing changes or the version is stale.</summary>
    /// <param name="key">The unlock key, or null if managers are not locked.</param>
    /// <param name="version">The version of the cluster object.</param>
    /// <param name="fresh">The data key to rotate to, unless the key ring is full.</param>
    internal KeyRing? ApplyUnlockKey(UnlockKey? key, ulong version, DataKey fresh)
    {
        // Log entries replayed at startup may contain unlock keys that have since been replaced.
        if (version < Version)
        {
            return null;
        }

        if (Equals(key, UnlockKey))
        {
            // Record the version, because a new manager receives the current key before it replays older keys from the log.
            return Version == 0 && version > 0 ? this with { Version = version } : null;
        }

        // Rotate the data key, because the existing ones were stored unencrypted or under a key that is no longer trusted.
        KeyRing keys = key is not null && CanAddKey ? WithNewKey(fresh) : this;
        return keys with { UnlockKey = key, Version = version };
    }

    /// <summary>Returns a key ring without the obsolete data keys, or null if all are still needed.</summary>
    /// <param name="inUse">The IDs of the keys still in use.</param>
    internal KeyRing? Retire(IReadOnlyCollection<uint> inUse)
    {
        // Keep every key newer than the oldest one in use, because a snapshot written during a rotation reports only its first key.
        int oldest = 0;
        for (int i = 1; i < Keys.Count; i++)
        {
            oldest = inUse.Contains(Keys[i].Id) ? i : oldest;
        }

        return oldest + 1 < Keys.Count ? this with { Keys = [.. Keys.Take(oldest + 1)] } : null;
    }
}

/// <summary>A key that encrypts a manager's log. Its ID is derived from the key material.</summary>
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

    /// <summary>Generates a random key with a nonzero ID that none of the other keys has.</summary>
    internal static DataKey Create(Action<Span<byte>> random, IReadOnlyList<DataKey> others)
    {
        Span<byte> material = stackalloc byte[AesGcmLogCipher.KeyBytes];
        while (true)
        {
            random(material);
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
