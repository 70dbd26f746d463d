// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;

namespace Swarm.Networking.Netlink;

/// <summary>A zero-copy view of a netlink message attribute.</summary>
internal readonly ref struct NetlinkAttribute(ushort type, ReadOnlySpan<byte> value)
{
    /// <summary>The type, without flags.</summary>
    public ushort Type { get; } = type;

    public ReadOnlySpan<byte> Value { get; } = value;

    /// <summary>The nested attributes.</summary>
    public NetlinkAttributes Nested => new(Value);

    /// <summary>The value as a null-terminated string.</summary>
    public string Text => Encoding.UTF8.GetString(Value.IndexOf((byte)0) is >= 0 and int end ? Value[..end] : Value);

    /// <summary>The value as a number in network byte order.</summary>
    public ushort BigEndian => BitConverter.IsLittleEndian ? BinaryPrimitives.ReverseEndianness(Read<ushort>()) : Read<ushort>();

    /// <summary>Gets the value as a number or structure.</summary>
    /// <typeparam name="T">byte, ushort, uint, int, ulong, or a structure with the same layout as in C.</typeparam>
    /// <returns>The value, zero-padded if the attribute is too short, as happens when an older kernel sends fewer fields.</returns>
    public T Read<T>()
        where T : unmanaged
    {
        T result = default;
        Span<byte> bytes = MemoryMarshal.AsBytes(new Span<T>(ref result));
        Value[..Math.Min(Value.Length, Unsafe.SizeOf<T>())].CopyTo(bytes);
        return result;
    }
}

/// <summary>Enumerates attributes with <c>foreach</c>. Stops at the first malformed attribute and never throws.</summary>
internal ref struct NetlinkAttributes(ReadOnlySpan<byte> bytes)
{
    private const int HeaderBytes = 4;
    private const ushort TypeMask = 0x3fff;
    private ReadOnlySpan<byte> _rest = bytes;

    public NetlinkAttribute Current { get; private set; }

    /// <summary>Returns this instance to support <c>foreach</c>.</summary>
    public readonly NetlinkAttributes GetEnumerator() => this;

    /// <summary>Moves to the next attribute.</summary>
    /// <returns>False if there are no more attributes.</returns>
    public bool MoveNext()
    {
        if (_rest.Length < HeaderBytes)
        {
            _rest = default;
            return false;
        }

        ushort length = MemoryMarshal.Read<ushort>(_rest);
        if (length < HeaderBytes || length > _rest.Length)
        {
            _rest = default;
            return false;
        }

        Current = new NetlinkAttribute((ushort)(MemoryMarshal.Read<ushort>(_rest[2..]) & TypeMask), _rest[HeaderBytes..length]);
        _rest = _rest[Math.Min((length + 3) & ~3, _rest.Length)..];
        return true;
    }
}
