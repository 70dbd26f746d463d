// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Swarm.Networking.Netlink;

/// <summary>A message from the kernel. It is not copied, so it is valid only until the handler that receives it returns.</summary>
/// <param name="type">The message type of the protocol.</param>
/// <param name="payload">The bytes after the netlink header.</param>
internal readonly ref struct NetlinkMessage(ushort type, NetlinkFlags flags, ReadOnlySpan<byte> payload)
{
    /// <summary>The message type of the protocol.</summary>
    public ushort Type { get; } = type;

    public NetlinkFlags Flags { get; } = flags;

    /// <summary>The bytes after the netlink header.</summary>
    public ReadOnlySpan<byte> Payload { get; } = payload;

    /// <summary>Reads the header of the protocol.</summary>
    /// <typeparam name="T">A structure with the same layout as in C.</typeparam>
    /// <param name="attributes">The attributes after the header.</param>
    /// <returns>The header. All fields are 0 if the message is too short.</returns>
    public T Read<T>(out NetlinkAttributes attributes)
        where T : unmanaged
    {
        int size = (Unsafe.SizeOf<T>() + 3) & ~3;
        attributes = new NetlinkAttributes(Payload.Length > size ? Payload[size..] : default);
        return Payload.Length >= Unsafe.SizeOf<T>() ? MemoryMarshal.Read<T>(Payload) : default;
    }
}

/// <summary>Flags of a netlink message (<c>linux/netlink.h</c>).</summary>
[Flags]
internal enum NetlinkFlags : ushort
{
    /// <summary>No flags. <see cref="NetlinkBatch"/> adds <see cref="Request"/> automatically.</summary>
    None = 0,

    /// <summary>The message is a request to the kernel.</summary>
    Request = 0x1,

    /// <summary>The response has more messages.</summary>
    Multi = 0x2,

    /// <summary>Requests a response also after success. The last message of a batch gets this flag automatically.</summary>
    Acknowledge = 0x4,

    /// <summary>The objects changed while the kernel listed them, so the list can be incomplete.</summary>
    DumpInterrupted = 0x10,

    /// <summary>For requests that read: returns all objects.</summary>
    Dump = 0x300,

    /// <summary>For requests that create an object: replaces an existing object.</summary>
    Replace = 0x100,

    /// <summary>For requests that create an object: fails if the object exists.</summary>
    Exclusive = 0x200,

    /// <summary>For requests that create an object: creates the object if it does not exist.</summary>
    Create = 0x400,

    /// <summary>For requests that create an object: adds the object to the end of a list.</summary>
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
