// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Swarm.Networking.Netlink;
using Swarm.Unix.Internal;

namespace Swarm.Networking.Ipvs;

/// <summary>
/// Reads IPVS destinations through a socket option (<c>IP_VS_SO_GET_DESTS</c> in <c>linux/ip_vs.h</c>). This legacy interface is IPv4-only,
/// but takes one call per service where netlink takes three. <c>/proc/net/ip_vs</c> is not an alternative, because it omits some services
/// when another network namespace also uses IPVS. Not thread-safe.
/// </summary>
internal sealed class IpvsOptionSocket : IDisposable
{
    private const int LevelIP = 0;
    private const int GetDestinations = 1024 + 64 + 64 + 4;
    private readonly SafeFileHandle _socket;
    private byte[] _buffer = new byte[SizeFor(64)];

    /// <summary>Creates a socket in the network namespace of the calling thread.</summary>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public IpvsOptionSocket()
    {
        _socket = LibC.TryCreateSocket(LibC.AF_INET, LibC.SOCK_DGRAM, 0);
        if (_socket.IsInvalid)
        {
            throw new NetlinkException(Marshal.GetLastPInvokeError(), "create a socket to read IPVS");
        }
    }

    /// <summary>Appends a service's destinations to a list. Does nothing if the service does not exist.</summary>
    /// <param name="service">An IPv4 service.</param>
    /// <param name="list">Receives the destinations.</param>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public void Read(IpvsServiceKey service, ICollection<(IpvsServiceKey Service, IpvsDestination Destination)> list)
    {
        Span<Entry> entries = ReadEntries(service);
        while (!entries.IsEmpty && entries[^1].Address != 0)
        {
            // The buffer is full, so there may be more destinations.
            _buffer = new byte[SizeFor(2 * entries.Length)];
            entries = ReadEntries(service);
        }

        foreach (ref Entry entry in entries)
        {
            if (entry.Address == 0)
            {
                return;
            }

            list.Add(
                (
                    service,
                    new IpvsDestination(new IPAddress(entry.Address), (ushort)IPAddress.NetworkToHostOrder((short)entry.Port))
                    {
                        Forwarding = (IpvsForwarding)(entry.Flags & IpvsWire.ForwardingMask),
                        Weight = entry.Weight,
                        UpperThreshold = entry.UpperThreshold,
                        LowerThreshold = entry.LowerThreshold,
                    }
                )
            );
            entry = default;
        }
    }

    public void Dispose() => _socket.Dispose();

    private static int SizeFor(int entries) => Unsafe.SizeOf<Request>() + (entries * Unsafe.SizeOf<Entry>());

    // The kernel doesn't report how many entries it wrote, so the buffer must be zeroed before the call.
    private Span<Entry> ReadEntries(IpvsServiceKey service)
    {
        Span<byte> entries = _buffer.AsSpan(Unsafe.SizeOf<Request>());
        var request = new Request
        {
            Protocol = (ushort)service.Protocol,
            Address = service.Address is { } address ? BitConverter.ToUInt32(address.GetAddressBytes()) : 0,
            Port = (ushort)IPAddress.HostToNetworkOrder((short)service.Port),
            Mark = service.Mark,
            Entries = (uint)(entries.Length / Unsafe.SizeOf<Entry>()),
        };
        MemoryMarshal.Write(_buffer, in request);
        int length = _buffer.Length;
        if (LibC.getsockopt(_socket, LevelIP, GetDestinations, ref _buffer[0], ref length) < 0)
        {
            int error = Marshal.GetLastPInvokeError();
            return error == Linux.ESRCH
                ? default
                : throw new NetlinkException(error, "list the destinations of an IPVS service", service.ToString());
        }

        return MemoryMarshal.Cast<byte, Entry>(entries);
    }

    // struct ip_vs_get_dests
    [StructLayout(LayoutKind.Sequential, Size = 24)]
    private struct Request
    {
        public ushort Protocol;
        public uint Address;
        public ushort Port;
        public uint Mark;
        public uint Entries;
    }

    // struct ip_vs_dest_entry. Its 32-bit statistics are not used.
    [StructLayout(LayoutKind.Sequential, Size = 96)]
    private readonly struct Entry
    {
        public readonly uint Address;
        public readonly ushort Port;
        public readonly uint Flags;
        public readonly int Weight;
        public readonly uint UpperThreshold;
        public readonly uint LowerThreshold;
    }
}
