// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using Swarm.Core;

namespace Swarm.Agent.Layers;

/// <summary>Keeps layers in memory, for a node whose other state is there too. Thread-safe.</summary>
internal sealed class InMemoryLayerDisk : ILayerDisk
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, List<byte>> _files = new(StringComparer.Ordinal);
    private long _salts;

    public long Quota { get; set; } = 1L << 30;

    /// <summary>Gets or sets a callback for each read, with which a simulation slows the disk down.</summary>
    public Action? OnRead { get; set; }

    public long UsedBytes { get; private set; }

    public SortedDictionary<string, long> List()
    {
        lock (_gate)
        {
            return new(_files.ToDictionary(static file => file.Key, static file => (long)file.Value.Count), StringComparer.Ordinal);
        }
    }

    public long? GetLength(string name)
    {
        lock (_gate)
        {
            return _files.GetValueOrDefault(name)?.Count;
        }
    }

    public int Read(string name, long offset, Span<byte> buffer)
    {
        OnRead?.Invoke();
        lock (_gate)
        {
            Span<byte> file = CollectionsMarshal.AsSpan(_files.GetValueOrDefault(name));
            Span<byte> rest = file[(int)Math.Min(offset, file.Length)..];
            int count = Math.Min(rest.Length, buffer.Length);
            rest[..count].CopyTo(buffer);
            return count;
        }
    }

    public void RequireRoom(long bytes)
    {
        if (bytes > Quota - UsedBytes)
        {
            throw new SwarmException(SwarmErrorCode.ResourceExhausted, "the node's storage is too full for snapshots. Delete some");
        }
    }

    public void Append(string name, ReadOnlySpan<byte> data)
    {
        lock (_gate)
        {
            RequireRoom(data.Length);
            _files.TryAdd(name, []);
            _files[name].AddRange(data);
            UsedBytes += data.Length;
        }
    }

    public void Commit(string name, string newName)
    {
        lock (_gate)
        {
            if (!_files.Remove(name, out List<byte>? file))
            {
                throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"'{name}' was deleted while it was being written");
            }

            Delete(newName);
            _files[newName] = file;
        }
    }

    public void Delete(string name)
    {
        lock (_gate)
        {
            UsedBytes -= _files.Remove(name, out List<byte>? file) ? file.Count : 0;
        }
    }

    // A simulation must store the same bytes each time.
    public byte[] CreateSalt(string name) => SHA256.HashData(Encoding.UTF8.GetBytes($"{name} {Interlocked.Increment(ref _salts)}"));

    /// <summary>Damages a file, as a failing disk would.</summary>
    public void FlipBit(string name, int offset)
    {
        lock (_gate)
        {
            _files[name][offset] ^= 1;
        }
    }
}
