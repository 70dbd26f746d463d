// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Firewall;

/// <summary>
/// Reads a network namespace's nftables generation number (<c>linux/netfilter/nf_tables.h</c>). Every ruleset change increments it, so
/// callers can skip listing the rules while it stays the same. Not thread-safe.
/// </summary>
internal sealed class RuleGeneration : IDisposable
{
    // NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_…, and NFTA_GEN_ID
    private const ushort GetGeneration = 0xa10;
    private const ushort NewGeneration = 0xa0f;
    private const ushort Id = 1;
    private readonly NetlinkSocket _socket;
    private readonly NetlinkBatch _request = new();

    /// <summary>Creates a reader for the network namespace of the calling thread.</summary>
    public RuleGeneration()
    {
        _socket = new NetlinkSocket(NetlinkProtocol.Netfilter);
        _request.Begin(GetGeneration).Header(default(Header)).End();
    }

    /// <summary>Returns the generation number, or null if the kernel does not support it.</summary>
    public uint? Read()
    {
        uint?[] number = [null];
        try
        {
            _socket.Read(_request, "read the nftables generation number", number, static (in message, number) =>
            {
                if (message.Type == NewGeneration)
                {
                    message.Read<Header>(out NetlinkAttributes attributes);
                    foreach (NetlinkAttribute attribute in attributes)
                    {
                        number[0] = attribute.Type == Id ? BinaryPrimitives.ReadUInt32BigEndian(attribute.Value) : number[0];
                    }
                }
            });
        }
        catch (NetlinkException)
        {
            // The kernel does not support nftables.
        }

        return number[0];
    }

    public void Dispose() => _socket.Dispose();

    /// <summary><c>struct nfgenmsg</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Header(byte Family, byte Version, ushort Resource);
}
