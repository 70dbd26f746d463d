// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;

namespace Swarm.Networking.Netlink;

/// <summary>
/// Builds netlink requests in a single buffer. For each message, call <see cref="Begin"/>, add the protocol header and attributes, and then
/// call <see cref="End"/>. Numbers are in host byte order unless the method name says otherwise. Allocates only when the buffer has to
/// grow. Not thread-safe.
/// </summary>
internal sealed class NetlinkBatch
{
    internal const int HeaderBytes = 16;
    private const int AttributeHeaderBytes = 4;
    private const ushort Nested = 0x8000;
    private readonly List<int> _starts = [];
    private byte[] _bytes = new byte[4096];
    private int _length;
    private bool _isOpen;

    /// <summary>The number of messages.</summary>
    public int Count => _starts.Count;

    /// <summary>The total length of the messages in bytes.</summary>
    public int Length => _length;

    internal Span<byte> Bytes => _bytes.AsSpan(0, _length);

    /// <summary>Removes all messages, keeping the buffer for reuse.</summary>
    public void Clear()
    {
        _starts.Clear();
        _length = 0;
        _isOpen = false;
    }

    /// <summary>Starts a message.</summary>
    /// <param name="type">The protocol-specific message type.</param>
    /// <param name="flags">The flags. <see cref="NetlinkFlags.Request"/> is always added.</param>
    /// <exception cref="InvalidOperationException"><see cref="End"/> was not called for the previous message.</exception>
    public NetlinkBatch Begin(ushort type, NetlinkFlags flags = NetlinkFlags.None)
    {
        if (_isOpen)
        {
            throw new InvalidOperationException("The previous message is incomplete. Call End first.");
        }

        _isOpen = true;
        _starts.Add(_length);
        Span<byte> header = Take(HeaderBytes);
        MemoryMarshal.Write(header[4..], in type);
        MemoryMarshal.Write(header[6..], (ushort)(flags | NetlinkFlags.Request));
        return this;
    }

    /// <summary>Completes the current message.</summary>
    /// <exception cref="InvalidOperationException"><see cref="Begin"/> was not called.</exception>
    public NetlinkBatch End()
    {
        int start = _isOpen ? _starts[^1] : throw new InvalidOperationException("There is no message to complete. Call Begin first.");
        _isOpen = false;
        MemoryMarshal.Write(_bytes.AsSpan(start), (uint)(_length - start));
        return this;
    }

    /// <summary>Adds the protocol-specific header.</summary>
    /// <typeparam name="T">A structure with the same layout as in C.</typeparam>
    public NetlinkBatch Header<T>(in T header)
        where T : unmanaged
    {
        MemoryMarshal.Write(Take(Unsafe.SizeOf<T>()), in header);
        return this;
    }

    /// <summary>Adds an attribute.</summary>
    /// <param name="value">The value, up to 65,531 bytes.</param>
    public NetlinkBatch Put(ushort type, ReadOnlySpan<byte> value)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value.Length, ushort.MaxValue - AttributeHeaderBytes);
        Span<byte> all = Take(AttributeHeaderBytes + value.Length);
        MemoryMarshal.Write(all, (ushort)all.Length);
        MemoryMarshal.Write(all[2..], in type);
        value.CopyTo(all[AttributeHeaderBytes..]);
        return this;
    }

    /// <summary>Adds a numeric or struct attribute.</summary>
    /// <typeparam name="T">byte, ushort, uint, int, ulong, or a structure.</typeparam>
    public NetlinkBatch Put<T>(ushort type, T value)
        where T : unmanaged => Put(type, MemoryMarshal.AsBytes(new ReadOnlySpan<T>(in value)));

    /// <summary>Adds a 16-bit attribute, such as a port, in network byte order.</summary>
    public NetlinkBatch PutBigEndian(ushort type, ushort value) =>
        Put(type, BitConverter.IsLittleEndian ? BinaryPrimitives.ReverseEndianness(value) : value);

    /// <summary>Adds a null-terminated string attribute.</summary>
    /// <param name="value">The string, up to 255 bytes in UTF-8.</param>
    /// <exception cref="ArgumentException">The string is too long.</exception>
    public NetlinkBatch Put(ushort type, string value)
    {
        Span<byte> bytes = stackalloc byte[256];
        return Encoding.UTF8.TryGetBytes(value, bytes[..^1], out int length)
            ? Put(type, bytes[..(length + 1)])
            : throw new ArgumentException($"'{value}' is too long for the kernel: use at most 255 bytes in UTF-8", nameof(value));
    }

    /// <summary>Opens a nested attribute.</summary>
    /// <returns>The offset to pass to <see cref="EndNest"/>.</returns>
    public int BeginNest(ushort type)
    {
        int start = _length;
        MemoryMarshal.Write(Take(AttributeHeaderBytes)[2..], (ushort)(type | Nested));
        return start;
    }

    /// <summary>Closes a nested attribute.</summary>
    public NetlinkBatch EndNest(int start)
    {
        MemoryMarshal.Write(_bytes.AsSpan(start), checked((ushort)(_length - start)));
        return this;
    }

    /// <summary>Gets a message's offset in the buffer, or the total length if the index equals the message count.</summary>
    internal int StartOf(int message) => message < _starts.Count ? _starts[message] : _length;

    internal void ThrowIfOpen()
    {
        if (_isOpen)
        {
            throw new InvalidOperationException("The last message is incomplete. Call End first.");
        }
    }

    // Netlink headers and attributes are 4-byte aligned.
    private Span<byte> Take(int bytes)
    {
        int all = (bytes + 3) & ~3;
        if (_length + all > _bytes.Length)
        {
            Array.Resize(ref _bytes, Math.Max(_length + all, 2 * _bytes.Length));
        }

        Span<byte> taken = _bytes.AsSpan(_length, all);
        taken.Clear();
        _length += all;
        return taken[..bytes];
    }
}
