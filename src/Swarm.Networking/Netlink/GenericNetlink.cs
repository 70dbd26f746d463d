// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Swarm.Unix.Internal;

namespace Swarm.Networking.Netlink;

/// <summary>
/// Resolves generic netlink families to message types, and defines the command header that their messages start with
/// (<c>linux/genetlink.h</c>).
/// </summary>
internal static class GenericNetlink
{
    private const ushort Controller = 0x10;
    private const byte GetFamily = 3;
    private const ushort FamilyId = 1;
    private const ushort FamilyName = 2;

    /// <summary>Finds a family by name.</summary>
    /// <param name="socket">A socket for <see cref="NetlinkProtocol.Generic"/>.</param>
    /// <param name="name">The name, for example <c>IPVS</c>.</param>
    /// <returns>The family's message type, or null if the family is neither built into the kernel nor loadable as a module.</returns>
    /// <exception cref="NetlinkException">Communication with the kernel failed.</exception>
    public static ushort? Find(NetlinkSocket socket, string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        var request = new NetlinkBatch();
        request.Begin(Controller).Header(new Command(GetFamily, 1)).Put(FamilyName, name).End();
        var found = new ushort[1];
        try
        {
            socket.Read(request, "find the netlink family " + name, found, static (in message, found) =>
            {
                message.Read<Command>(out NetlinkAttributes attributes);
                foreach (NetlinkAttribute attribute in attributes)
                {
                    if (attribute.Type == FamilyId)
                    {
                        found[0] = attribute.Read<ushort>();
                    }
                }
            });
        }
        catch (NetlinkException e) when (e.Errno == Linux.ENOENT)
        {
            return null;
        }

        return found[0] == 0 ? null : found[0];
    }

    /// <summary>The generic netlink message header (<c>struct genlmsghdr</c>).</summary>
    /// <param name="Number">The command.</param>
    /// <param name="Version">The version of the family's message format.</param>
    [StructLayout(LayoutKind.Sequential, Size = 4)]
    public readonly record struct Command(byte Number, byte Version);
}
