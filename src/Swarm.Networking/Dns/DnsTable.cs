// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Networking.Dns;

/// <summary>Everything that another process needs to take over a host's DNS servers.</summary>
/// <param name="Namespaces">The paths of the clients' network namespaces. The servers are needed for as long as one exists.</param>
internal sealed record DnsTable(IReadOnlyList<string> Namespaces, IReadOnlyList<DnsTableEntry> Servers)
{
    /// <summary>Reads what <see cref="ToBytes"/> wrote in the same build. The format is never stored.</summary>
    public static DnsTable Parse(byte[] bytes)
    {
        using var reader = new BinaryReader(new MemoryStream(bytes));
        T[] ReadList<T>(Func<T> read) => [.. Enumerable.Range(0, reader.ReadInt32()).Select(_ => read())];

        DnsNetwork[] networks = ReadList(() => DnsNetwork.Read(reader));
        DnsZone ReadZone() => new(ReadList(() => networks[reader.ReadInt32()])) { IsClosed = reader.ReadBoolean() };

        return new DnsTable(
            ReadList(reader.ReadString),
            ReadList(() =>
                new DnsTableEntry(
                    Udp: reader.ReadInt32(),
                    Tcp: reader.ReadInt32(),
                    MaxUdpBytes: reader.ReadInt32(),
                    Zone: ReadZone(),
                    ClientZones: ReadList(() => (IPAddress.Parse(reader.ReadString()), ReadZone())).ToDictionary(),
                    Upstreams: ReadList(() => IPEndPoint.Parse(reader.ReadString())),
                    ForwardingAddress: reader.ReadBoolean() ? IPAddress.Parse(reader.ReadString()) : null
                )
            )
        );
    }

    public byte[] ToBytes()
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        void WriteList<T>(IReadOnlyCollection<T> items, Action<T> write)
        {
            writer.Write(items.Count);
            foreach (T item in items)
            {
                write(item);
            }
        }

        // Most zones share their networks, which hold nearly all of the data.
        DnsNetwork[] networks =
        [
            .. Servers.SelectMany(static s => s.ClientZones.Values.Append(s.Zone)).SelectMany(static z => z.Networks).Distinct(),
        ];
        Dictionary<DnsNetwork, int> indexes = networks.Index().ToDictionary(static n => n.Item, static n => n.Index);
        void WriteZone(DnsZone zone)
        {
            WriteList(zone.Networks, network => writer.Write(indexes[network]));
            writer.Write(zone.IsClosed);
        }

        WriteList(networks, network => network.Write(writer));
        WriteList(Namespaces, writer.Write);
        WriteList(Servers, server =>
        {
            writer.Write(server.Udp);
            writer.Write(server.Tcp);
            writer.Write(server.MaxUdpBytes);
            WriteZone(server.Zone);
            WriteList(server.ClientZones, client =>
            {
                writer.Write(client.Key.ToString());
                WriteZone(client.Value);
            });
            WriteList(server.Upstreams, upstream => writer.Write(upstream.ToString()));
            writer.Write(server.ForwardingAddress is not null);
            if (server.ForwardingAddress is not null)
            {
                writer.Write(server.ForwardingAddress.ToString());
            }
        });
        return bytes.ToArray();
    }
}

/// <summary>One server of a <see cref="DnsTable"/>.</summary>
/// <param name="Udp">The file descriptor of the UDP socket.</param>
/// <param name="Tcp">The file descriptor of the TCP listener.</param>
/// <param name="ForwardingAddress">
/// The source address of forwarded queries, which are then sent inside the sockets' network namespace, or null to send them from the host.
/// </param>
internal sealed record DnsTableEntry(
    int Udp,
    int Tcp,
    int MaxUdpBytes,
    DnsZone Zone,
    IReadOnlyDictionary<IPAddress, DnsZone> ClientZones,
    IReadOnlyList<IPEndPoint> Upstreams,
    IPAddress? ForwardingAddress
);
