// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text;

namespace Swarm.Agent.Networking;

/// <summary>Immutable resolver settings from a <c>resolv.conf</c> file.</summary>
/// <param name="Servers">The DNS servers.</param>
/// <param name="Search">The search domains appended to short names.</param>
internal sealed record ResolverSettings(IReadOnlyList<IPEndPoint> Servers, IReadOnlyList<string> Search)
{
    public const string MachineFile = "/etc/resolv.conf";

    private const int DnsPort = 53;

    /// <summary>
    /// Reads the host's settings, falling back to a local DNS server if the file is unavailable, as resolv.conf(5) specifies.
    /// </summary>
    public static ResolverSettings ReadMachine()
    {
        try
        {
            return Parse(File.ReadAllText(MachineFile));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Parse("");
        }
    }

    /// <summary>Parses the file contents, ignoring invalid lines.</summary>
    public static ResolverSettings Parse(string text)
    {
        var servers = new List<IPEndPoint>();
        string[] search = [];
        foreach (string line in text.Split('\n'))
        {
            string[] words = line.Split((char[])[' ', '\t', '\r'], StringSplitOptions.RemoveEmptyEntries);
            if (words is ["nameserver", { } address, ..] && IPAddress.TryParse(address, out IPAddress? server))
            {
                servers.Add(new IPEndPoint(server, DnsPort));
            }
            else if (words is ["search" or "domain", ..])
            {
                // The last search or domain line wins.
                search = words[1..];
            }
        }

        return new ResolverSettings(servers.Count > 0 ? servers : [new IPEndPoint(IPAddress.Loopback, DnsPort)], search);
    }

    /// <summary>
    /// Generates the <c>resolv.conf</c> for tasks, whose DNS server has a fixed address. Single-label names, such as service names, are
    /// tried before search domains are applied.
    /// </summary>
    public string ToTaskFile()
    {
        var text = new StringBuilder("nameserver 127.0.0.11\n");
        if (Search.Count > 0)
        {
            text.Append("search ").AppendJoin(' ', Search).Append('\n');
        }

        return text.Append("options ndots:0\n").ToString();
    }
}
