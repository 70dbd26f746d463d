// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;

namespace RaftKeyValue;

/// <summary>The checked options of the command line.</summary>
internal sealed record MemberOptions(
    ulong Id,
    IReadOnlyDictionary<ulong, IPEndPoint> Peers,
    string Data,
    IPEndPoint Http,
    string? First,
    int SnapshotEntries
)
{
    public const string Usage =
        "usage: RaftKeyValue --id N --peers N=ADDRESS:PORT,... --data DIR --http ADDRESS:PORT [--new | --join] [--snapshot-entries N]";

    /// <summary>Gets whether this is the first start of a new group.</summary>
    public bool IsNewGroup => First == "--new";

    /// <summary>Gets the address for connections from other members.</summary>
    public IPEndPoint Listen => Peers[Id];

    /// <summary>Parses the command line.</summary>
    /// <exception cref="FormatException">The command line is not valid. The message has one line.</exception>
    public static MemberOptions Parse(IReadOnlyList<string> args)
    {
        var values = new Dictionary<string, string>();
        string? first = null;
        for (int i = 0; i < args.Count; i++)
        {
            string name = args[i];
            if (name is "--new" or "--join")
            {
                first = first is null
                    ? name
                    : throw new FormatException("--new and --join are only for the first start: use one of them, once");
            }
            else if (name is not ("--id" or "--peers" or "--data" or "--http" or "--snapshot-entries"))
            {
                throw new FormatException($"there is no option '{name}'");
            }
            else if (++i == args.Count)
            {
                throw new FormatException($"{name} needs a value");
            }
            else if (!values.TryAdd(name, args[i]))
            {
                throw new FormatException($"{name} is given twice");
            }
        }

        ulong id = ParseId("--id", Required(values, "--id"));
        SortedDictionary<ulong, IPEndPoint> peers = ParsePeers(Required(values, "--peers"));
        if (!peers.ContainsKey(id))
        {
            throw new FormatException($"--peers contains no address of member {id}, which is this member");
        }

        string every = values.GetValueOrDefault("--snapshot-entries", "10000");
        return int.TryParse(every, NumberStyles.None, CultureInfo.InvariantCulture, out int entries) && entries >= 1
            ? new MemberOptions(
                id,
                peers,
                Path.GetFullPath(Required(values, "--data")),
                ParseAddress("--http", Required(values, "--http")),
                first,
                entries
            )
            : throw new FormatException($"--snapshot-entries must be a number of at least 1, not '{every}'");
    }

    /// <summary>Parses the id of a member.</summary>
    public static ulong ParseId(string what, string text) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong id) && id > 0
            ? id
            : throw new FormatException($"{what} must be a number of at least 1, not '{text}'");

    /// <summary>Parses an IP address with a port.</summary>
    public static IPEndPoint ParseAddress(string what, string text) =>
        text.Contains(':', StringComparison.Ordinal) && IPEndPoint.TryParse(text, out IPEndPoint? address) && address.Port > 0
            ? address
            : throw new FormatException($"{what} must be an IP address and a port such as 127.0.0.1:7001, not '{text}'");

    private static SortedDictionary<ulong, IPEndPoint> ParsePeers(string text)
    {
        var peers = new SortedDictionary<ulong, IPEndPoint>();
        foreach (string peer in text.Split(','))
        {
            int equals = peer.IndexOf('=', StringComparison.Ordinal);
            if (equals < 0)
            {
                throw new FormatException($"--peers must be a list such as 1=127.0.0.1:7001,2=127.0.0.1:7002, not '{text}'");
            }

            ulong id = ParseId("an id in --peers", peer[..equals]);
            IPEndPoint address = ParseAddress($"the address of member {id}", peer[(equals + 1)..]);
            if (peers.ContainsKey(id) || peers.ContainsValue(address))
            {
                throw new FormatException($"--peers contains the id or the address of '{peer}' twice");
            }

            peers.Add(id, address);
        }

        return peers;
    }

    private static string Required(Dictionary<string, string> values, string name) =>
        values.TryGetValue(name, out string? value) && value.Length > 0 ? value : throw new FormatException($"{name} is missing");
}
