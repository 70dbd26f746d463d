// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net.Sockets;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Firewall;

/// <summary>
/// Receives the log prefix of each packet logged in a network namespace (NFLOG, <c>linux/netfilter/nfnetlink_log.h</c>), without a
/// dedicated thread or timer. Only one instance can exist per namespace.
/// </summary>
internal sealed class PacketLog : IDisposable
{
    /// <summary>The NFLOG group that rules must log to.</summary>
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

    /// <summary>Starts listening for logged packets.</summary>
    /// <param name="ns">The namespace, which is kept alive until this object is disposed.</param>
    /// <param name="onText">Called with the rule's log prefix for each logged packet. Must not block.</param>
    /// <exception cref="NetlinkException">The kernel does not support NFLOG, or another process is already bound to the group.</exception>
    public PacketLog(NetworkNamespace ns, Action<string> onText)
    {
        // The header holds the family, version and big-endian group. A queue length of 1 stops the kernel from batching packets for up to a
        // second.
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

    /// <summary>A task that completes when the receive loop exits.</summary>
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
            // The socket was disposed or the kernel dropped messages. The owner finds out when Reading completes.
        }
    }
}
