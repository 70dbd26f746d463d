// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Swarm.Guest;

/// <summary>
/// A set of 64-bit keys, one per file, which change whenever the file does. Keys are only compared for equality, so it doesn't matter
/// whether the clock is right.
/// </summary>
internal sealed class FileIndex
{
    private readonly List<long> _keys = [];
    private bool _isSorted;

    public bool IsEmpty => _keys.Count == 0;

    /// <summary>Gets the first 8 bytes of a stored index. Change them with the way that keys are computed, or with what archives hold.</summary>
    public static long GetMagic(FileSetSpec set) => set.Directory == "/" ? 0x3158_444E_494D_5753 : 0x3258_444E_494D_5753;

    public static long GetKey(in SetItem item)
    {
        FileStatus status = item.Status;
        long key = Hash(MemoryMarshal.AsBytes(item.Path.AsSpan()));

        // An engine sets the owner of a mount's top directory at each start, and Docker also changes the root's modification time.
        key = item.IsTop ? Mix(key, HashAttributes(item)) : Mix(Mix(key, status.ChangedSeconds), status.ChangedNanoseconds);
        key = item.IsRoot ? key : Mix(Mix(key, status.ModifiedSeconds), status.ModifiedNanoseconds);
        key = Mix(Mix(Mix(key, status.Mode), status.User), status.Group);
        if (status.Kind != EntryKind.Directory)
        {
            // Files from the same clock tick can trade places, if their directories do.
            return Mix(Mix(key, status.Length), status.Inode);
        }

        // An overlay may give a directory another inode number and order each time it is mounted.
        long sum = 0;
        for (ReadOnlyMemory<byte> names = item.Names; !names.IsEmpty; )
        {
            sum += Hash(NameList.Take(ref names));
        }

        return Mix(key, sum);
    }

    public static long Hash(ReadOnlySpan<byte> bytes)
    {
        long hash = Mix(0, bytes.Length);
        for (; bytes.Length >= sizeof(long); bytes = bytes[sizeof(long)..])
        {
            hash = Mix(hash, BinaryPrimitives.ReadInt64LittleEndian(bytes));
        }

        long last = 0;
        foreach (byte value in bytes)
        {
            last = (last << 8) | value;
        }

        return Mix(hash, last);
    }

    /// <summary>Receives a stored index. One that has another format leaves this empty, and one that is cut short only finds more changes.</summary>
    public IEnumerable<Pause> Receive(ChannelInput input, FileSetSpec set)
    {
        byte[] key = new byte[sizeof(long)];
        bool? isKnown = null;
        for (int filled = 0; !input.HasEnded; )
        {
            ReadOnlyMemory<byte> part = input.Take(key.Length - filled);
            if (part.IsEmpty && !input.HasEnded)
            {
                yield return default;
            }

            part.CopyTo(key.AsMemory(filled));
            filled = (filled + part.Length) % key.Length;
            if (filled == 0 && !part.IsEmpty && (isKnown ??= BitConverter.ToInt64(key) == GetMagic(set)))
            {
                Add(BitConverter.ToInt64(key));
            }
        }
    }

    public void Add(long key)
    {
        _keys.Add(key);
        _isSorted = false;
    }

    public bool Contains(long key)
    {
        if (!_isSorted)
        {
            _keys.Sort();
            _isSorted = true;
        }

        return _keys.BinarySearch(key) >= 0;
    }

    private static long HashAttributes(in SetItem item)
    {
        long sum = 0;
        foreach ((string key, byte[] value) in item.Handle.ReadAttributes(item.Path))
        {
            sum += Mix(Hash(RawPath.ToBytes(key)), ~Hash(value));
        }

        return sum;
    }

    // The output function of the SplitMix64 generator.
    private static long Mix(long hash, long value)
    {
        ulong bits = (ulong)(hash ^ value) + 0x9E3779B97F4A7C15;
        bits = (bits ^ (bits >> 30)) * 0xBF58476D1CE4E5B9;
        bits = (bits ^ (bits >> 27)) * 0x94D049BB133111EB;
        return (long)(bits ^ (bits >> 31));
    }
}
