// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text;

namespace Swarm.Agent.Networking;

/// <summary>The settings for name resolution in a <c>resolv.conf</c> file. Immutable.</summary>
/// <param name="Servers">The DNS servers.</param>
/// <param name="Search">The domains that are added to short names.</param>
internal sealed record ResolverSettings(IReadOnlyList<IPEndPoint> Servers, IReadOnlyList<string> Search)
{
    public const string MachineFile = "/etc/resolv.conf";

    private const int DnsPort = 53;

    /// <summary>
    /// Reads the settings of the machine. Without the file, programs ask a server on the machine itself (resolv.conf(5)).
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

    /// <summary>Parses a file. Ignores lines that are not valid.</summary>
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
                // The last of these lines is used.
                search = words[1..];
            }
        }

        return new ResolverSettings(servers.Count > 0 ? servers : [new IPEndPoint(IPAddress.Loopback, DnsPort)], search);
    }

    /// <summary>
    /// Creates the file for tasks. Their DNS server is always at the same address. Names without dots are looked up as they are first,
    /// because services have such names.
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
