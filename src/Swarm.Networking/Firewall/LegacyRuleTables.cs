// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Swarm.Unix.Internal;

namespace Swarm.Networking.Firewall;

/// <summary>
/// Detects changes to legacy iptables rules by reading the tables directly from the kernel (<c>IPT_SO_GET_INFO</c> and
/// <c>IPT_SO_GET_ENTRIES</c> in <c>linux/netfilter_ipv4/ip_tables.h</c>) and hashing everything except the counters. This is about 100
/// times faster than running <c>iptables-save</c>. Not thread-safe.
/// </summary>
internal sealed class LegacyRuleTables : IDisposable
{
    private const int GetInfo = 64;
    private const int GetEntries = 65;
    private const int NameBytes = 32;
    private const int InfoBytes = 84;
    private const int EntriesHeaderBytes = 40;
    private readonly NetworkNamespace _namespace;
    private readonly Layout _layout;
    private readonly SafeFileHandle _socket;

    /// <summary>Creates a reader.</summary>
    /// <param name="ns">The network namespace. Do not dispose it while the reader is in use.</param>
    /// <param name="isIPv6">Whether to read the IPv6 tables.</param>
    public LegacyRuleTables(NetworkNamespace ns, bool isIPv6)
    {
        _namespace = ns;
        _layout = isIPv6 ? Layout.IPv6 : Layout.IPv4;
        _socket = ns.Run(() => LibC.TryCreateSocket(_layout.Family, LibC.SOCK_DGRAM, 0));
    }

    /// <summary>Returns a hash of all rules, or null if the tables could not be read.</summary>
    public uint? Read()
    {
        string file = $"/proc/thread-self/net/{_layout.Names}";
        string[] names = _namespace.Run(() => File.Exists(file) ? File.ReadAllLines(file) : []);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (string name in names.Order(StringComparer.Ordinal))
        {
            if (!Add(name, hash))
            {
                return null;
            }
        }

        return MemoryMarshal.Read<uint>(hash.GetHashAndReset());
    }

    public void Dispose() => _socket.Dispose();

    private bool Add(string table, IncrementalHash hash)
    {
        byte[] info = new byte[InfoBytes];
        Encoding.ASCII.GetBytes(table, info.AsSpan(0, NameBytes - 1));
        int length = info.Length;
        if (_socket.IsInvalid || LibC.getsockopt(_socket, _layout.Level, GetInfo, ref info[0], ref length) < 0)
        {
            return false;
        }

        hash.AppendData(info.AsSpan(0, NameBytes));
        int size = MemoryMarshal.Read<int>(info.AsSpan(InfoBytes - sizeof(int)));
        byte[] entries = new byte[EntriesHeaderBytes + size];
        info.AsSpan(0, NameBytes).CopyTo(entries);
        MemoryMarshal.Write(entries.AsSpan(NameBytes), in size);
        length = entries.Length;

        // Fails if the table's size has changed since the first call.
        return LibC.getsockopt(_socket, _layout.Level, GetEntries, ref entries[0], ref length) >= 0
            && Add(entries.AsSpan(EntriesHeaderBytes), hash);
    }

    // struct ipt_entry and struct ip6t_entry contain the offset of the next entry, then the counters, then the matches and the target.
    private bool Add(Span<byte> entries, IncrementalHash hash)
    {
        while (!entries.IsEmpty)
        {
            int next = entries.Length > _layout.Counters + 16 ? MemoryMarshal.Read<ushort>(entries[_layout.Next..]) : 0;
            if (next <= _layout.Counters || next > entries.Length)
            {
                return false;
            }

            entries.Slice(_layout.Counters, 16).Clear();
            hash.AppendData(entries[..next]);
            entries = entries[next..];
        }

        return true;
    }

    /// <summary>
    /// The values that differ between IPv4 and IPv6: the <c>AF_</c> and <c>IPPROTO_</c> constants, the file listing the tables, and the
    /// entry field offsets.
    /// </summary>
    private sealed record Layout(int Family, int Level, string Names, int Next, int Counters)
    {
        public static readonly Layout IPv4 = new(LibC.AF_INET, 0, "ip_tables_names", 90, 96);
        public static readonly Layout IPv6 = new(10, 41, "ip6_tables_names", 142, 152);
    }
}
