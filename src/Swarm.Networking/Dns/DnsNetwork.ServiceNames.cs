// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;

namespace Swarm.Networking.Dns;

// Maps service and task names to addresses.
public sealed partial class DnsNetwork
{
    private void Add(DnsService service)
    {
        ArgumentNullException.ThrowIfNull(service);
        var tasks = DnsAddresses.Create([.. service.Tasks.SelectMany(static t => t.Addresses)]);
        DnsAddresses serviceAddresses = service.VirtualAddresses.Count > 0 ? DnsAddresses.Create(service.VirtualAddresses) : tasks;
        foreach (string name in (IEnumerable<string>)[service.Name, .. service.Aliases])
        {
            Add(name, serviceAddresses);
            Add("tasks." + name, tasks);
        }

        AddReverse(service.Name, service.VirtualAddresses);
        foreach (DnsTask task in service.Tasks)
        {
            Add(task);
        }
    }

    private void Add(DnsTask task)
    {
        var own = DnsAddresses.Create(task.Addresses);
        Add(task.Name, own);
        foreach (string alias in task.Aliases)
        {
            Add(alias, own);
        }

        AddReverse(task.Name, task.Addresses);
    }

    private void Add(string name, DnsAddresses addresses)
    {
        byte[] key = Encode(name);
        if (!_names.TryAdd(key, addresses))
        {
            _names[key] = _names[key].Union(addresses);
        }
    }

    // If an address has several names, the reverse lookup returns the first one.
    private void AddReverse(string name, IReadOnlyList<IPAddress> addresses)
    {
        if (addresses.Count > 0)
        {
            DnsAddresses target = DnsAddresses.None with { Target = [.. Encode(name), .. Suffix, 0] };
            foreach (IPAddress address in addresses)
            {
                _names.TryAdd(Encode(ReverseName(address)), target);
            }
        }
    }

    // Reverse lookup names list the IPv4 octets or IPv6 nibbles in reverse order (RFC 1035 §3.5, RFC 3596 §2.5).
    private static string ReverseName(IPAddress address)
    {
        Span<byte> bytes = stackalloc byte[16];
        address.TryWriteBytes(bytes, out int length);
        return length == 4
            ? string.Create(CultureInfo.InvariantCulture, $"{bytes[3]}.{bytes[2]}.{bytes[1]}.{bytes[0]}.in-addr.arpa")
            : string.Join('.', Convert.ToHexStringLower(bytes).Reverse()) + ".ip6.arpa";
    }
}
