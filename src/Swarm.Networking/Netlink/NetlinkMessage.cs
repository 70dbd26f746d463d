// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Swarm.Networking.Netlink;

/// <summary>A zero-copy view of a message from the kernel, valid only until the handler returns.</summary>
/// <param name="type">The protocol-specific message type.</param>
/// <param name="payload">The bytes after the netlink header.</param>
internal readonly ref struct NetlinkMessage(ushort type, NetlinkFlags flags, ReadOnlySpan<byte> payload)
{
    /// <summary>The protocol-specific message type.</summary>
    public ushort Type { get; } = type;

    public NetlinkFlags Flags { get; } = flags;

    /// <summary>The bytes after the netlink header.</summary>
    public ReadOnlySpan<byte> Payload { get; } = payload;

    /// <summary>Reads the protocol-specific header.</summary>
    /// <typeparam name="T">A structure with the same layout as in C.</typeparam>
    /// <param name="attributes">The attributes after the header.</param>
    /// <returns>The header, or its default value if the message is too short.</returns>
    public T Read<T>(out NetlinkAttributes attributes)
        where T : unmanaged
    {
        int size = (Unsafe.SizeOf<T>() + 3) & ~3;
        attributes = new NetlinkAttributes(Payload.Length > size ? Payload[size..] : default);
        return Payload.Length >= Unsafe.SizeOf<T>() ? MemoryMarshal.Read<T>(Payload) : default;
    }
}

/// <summary>Netlink message flags (<c>linux/netlink.h</c>).</summary>
[Flags]
internal enum NetlinkFlags : ushort
{
    /// <summary>No flags. <see cref="NetlinkBatch"/> adds <see cref="Request"/> automatically.</summary>
    None = 0,

    /// <summary>The message is a request to the kernel.</summary>
    Request = 0x1,

    /// <summary>The message is part of a multipart response.</summary>
    Multi = 0x2,

    /// <summary>Requests an acknowledgment even on success. Set automatically on the last message of a batch.</summary>
    Acknowledge = 0x4,

    /// <summary>The objects changed during the dump, so it may be incomplete.</summary>
    DumpInterrupted = 0x10,

    /// <summary>In a get request, returns all objects.</summary>
    Dump = 0x300,

    /// <summary>In a create request, replaces any existing object.</summary>
    Replace = 0x100,

    /// <summary>In a create request, fails if the object already exists.</summary>
    Exclusive = 0x200,

    /// <summary>In a create request, creates the object if it does not exist.</summary>
    Create = 0x400,

    /// <summary>In a create request, appends the object to its list.</summary>
    Append = 0x800,
}

/// <summary>Enumerates the messages in one received packet. Stops at the first malformed message and never throws.</summary>
internal ref struct NetlinkMessages(ReadOnlySpan<byte> bytes)
{
    private ReadOnlySpan<byte> _rest = bytes;

    public ushort Type { get; private set; }

    public NetlinkFlags Flags { get; private set; }

    public uint Sequence { get; private set; }

    public ReadOnlySpan<byte> Payload { get; private set; }

    public bool MoveNext()
    {
        const int Header = NetlinkBatch.HeaderBytes;
        if (_rest.Length < Header)
        {
            _rest = default;
            return false;
        }

        uint length = MemoryMarshal.Read<uint>(_rest);
        if (length < Header || length > _rest.Length)
        {
            _rest = default;
            return false;
        }

        Type = MemoryMarshal.Read<ushort>(_rest[4..]);
        Flags = (NetlinkFlags)MemoryMarshal.Read<ushort>(_rest[6..]);
        Sequence = MemoryMarshal.Read<uint>(_rest[8..]);
        Payload = _rest[Header..(int)length];
        _rest = _rest[Math.Min(((int)length + 3) & ~3, _rest.Length)..];
        return true;
    }
}
