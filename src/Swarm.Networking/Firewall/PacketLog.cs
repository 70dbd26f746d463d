// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net.Sockets;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Firewall;

/// <summary>
/// Receives the texts of the rules that log packets in one network namespace (NFLOG, <c>linux/netfilter/nfnetlink_log.h</c>). It needs no
/// thread and no timer. A namespace can have only one instance.
/// </summary>
internal sealed class PacketLog : IDisposable
{
    /// <summary>The number that connects the rules with this class.</summary>
    public const ushort Group = 1;

    // NFNL_SUBSYS_ULOG << 8 | NFULNL_MSG_…
    private const ushort Packet = 0x400;
    private const ushort Configure = 0x401;

    // NFULA_CFG_…, NFULNL_CFG_CMD_BIND, NFULNL_COPY_META, NFULA_PREFIX
    private const ushort Command = 1;
    private const ushort Mode = 2;
    private const ushort QueueLength = 5;
    private const byte Bind = 1;
    private const byte WithoutContent = 1;
    private const ushort Prefix = 10;
    private readonly Socket _socket;

    /// <summary>Starts to receive.</summary>
    /// <param name="ns">The namespace. It exists at least until this object is disposed.</param>
    /// <param name="onText">Receives the text of a rule for each logged packet. Must return immediately.</param>
    /// <exception cref="NetlinkException">The kernel does not support it, or another program receives these packets.</exception>
    public PacketLog(NetworkNamespace ns, Action<string> onText)
    {
        // The header has the family, the version, and the group in network byte order. By default, the kernel collects packets for a second.
        var request = new NetlinkBatch();
        request
            .Begin(Configure)
            .Header(BitConverter.IsLittleEndian ? BinaryPrimitives.ReverseEndianness((uint)Group) : Group)
            .Put(Command, Bind)
            .Put(Mode, [0, 0, 0, 0, WithoutContent, 0])
            .Put(QueueLength, [0, 0, 0, 1])
            .End();
        using NetlinkSocket netlink = ns.Run(static () => new NetlinkSocket(NetlinkProtocol.Netfilter));
        netlink.Execute(request, "receive logged packets");
        _socket = netlink.Detach();
        Reading = ReadAsync(onText);
    }

    /// <summary>Completes when this object no longer receives.</summary>
    public Task Reading { get; }

    public void Dispose() => _socket.Dispose();

    private static void Parse(ReadOnlySpan<byte> bytes, Action<string> onText)
    {
        var messages = new NetlinkMessages(bytes);
        while (messages.MoveNext())
        {
            new NetlinkMessage(messages.Type, messages.Flags, messages.Payload).Read<uint>(out NetlinkAttributes attributes);
            foreach (NetlinkAttribute attribute in attributes)
            {
                if (messages.Type == Packet && attribute.Type == Prefix)
                {
                    onText(attribute.Text);
                }
            }
        }
    }

    private async Task ReadAsync(Action<string> onText)
    {
        byte[] buffer = new byte[8192];
        try
        {
            while (true)
            {
                int length = await _socket.ReceiveAsync(buffer.AsMemory());
                Parse(buffer.AsSpan(0, length), onText);
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The object was disposed, or the kernel had to drop messages. The owner sees it in Reading.
        }
    }
}
