// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Swarm.Managers.Tests;

namespace Swarm.EndToEnd.Tests;

/// <summary>Runs up to four members of the RaftKeyValue sample as processes, and sends requests to them.</summary>
internal sealed class KeyValueGroup : IAsyncDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("raft-kv-").FullName;
    private readonly int[] _ports = [.. Enumerable.Range(0, 8).Select(static _ => ProcessCluster.FreePort())];
    private readonly MachineNetwork? _network;
    private readonly HttpClient _http;
    private readonly SortedDictionary<int, NodeProcess> _members = [];
    private readonly List<NodeProcess> _ended = [];

    /// <summary>Creates a group on loopback, or on a network where member N runs on machine N - 1.</summary>
    public KeyValueGroup(MachineNetwork? network = null)
    {
        _network = network;

        // Long enough for a busy machine, but a request to a paused member must time out eventually.
        _http = new(new SocketsHttpHandler { UseProxy = false, ConnectCallback = network is null ? null : ConnectAsync })
        {
            Timeout = TimeSpan.FromSeconds(30),
        };
    }

    public string Output => string.Join('\n', _members.Select(static member => $"-- member {member.Key}\n{member.Value.Output}"));

    public NodeProcess this[int id] => _members[id];

    /// <summary>Gets the other two members of a group of three.</summary>
    public static int[] Others(int id) => [.. Enumerable.Range(1, 3).Where(other => other != id)];

    public string RaftAddress(int id) => $"{(_network is null ? "127.0.0.1" : MachineNetwork.Address(id - 1))}:{_ports[(2 * id) - 2]}";

    public string HttpAddress(int id) => $"127.0.0.1:{HttpPort(id)}";

    public string Data(int id) => Path.Combine(_home, id.ToString(CultureInfo.InvariantCulture));

    /// <summary>Starts or restarts a member.</summary>
    public void Start(int id, int peers, params string[] more)
    {
        if (_members.Remove(id, out NodeProcess? before))
        {
            _ended.Add(before);
        }

        string program = Tool.Path("RaftKeyValue");
        string[] command = _network is null ? [program] : ["nsenter", .. _network.On(id - 1), program];
        File.Delete(UnixSocket(HttpPort(id)));
        _members[id] = NodeProcess.StartProgram(command[0], [], [.. command[1..], .. Arguments(id, peers), .. more]);
    }

    /// <summary>Gets a member's command line. Arguments appended to it override these.</summary>
    public string[] Arguments(int id, int peers) =>
        [
            _network is null ? $"--urls=http://{HttpAddress(id)}" : $"--urls=http://unix:{UnixSocket(HttpPort(id))}",
            $"--Raft:Id={id}",
            $"--Raft:Directory={Data(id)}",
            $"--Raft:Tls:AllowUnauthenticated={_network is not null}",
            "--Raft:Node:SnapshotEntries=50",
            "--Raft:Node:KeepEntries=5",
            .. Enumerable.Range(1, peers).Select(peer => $"--Raft:Members:{peer}={RaftAddress(peer)}"),
        ];

    /// <summary>Starts three members and waits for a leader.</summary>
    public static async Task<(KeyValueGroup Group, int Leader)> OfThreeAsync(MachineNetwork? network = null)
    {
        var group = new KeyValueGroup(network);
        for (int id = 1; id <= 3; id++)
        {
            group.Start(id, 3);
        }

        return (group, await group.LeaderAsync([1, 2, 3]));
    }

    /// <summary>Waits until the given members agree on a leader.</summary>
    public async Task<int> LeaderAsync(int[] among)
    {
        int leader = 0;
        await Eventually.TrueAsync(
            $"one of the members {string.Join(',', among)} is the leader",
            async () =>
            {
                var said = new HashSet<string>();
                foreach (int id in among)
                {
                    said.Add(await FieldAsync(id, "leader"));
                }

                return said.Count == 1 && int.TryParse(said.Single(), out leader) && among.Contains(leader);
            },
            state: StateAsync
        );
        return leader;
    }

    /// <summary>Writes a value, retrying until the group acknowledges it.</summary>
    public Task PutAsync(int id, string key, string value) =>
        Eventually.TrueAsync($"member {id} acknowledges the write of {key}", () => TryPutAsync(id, key, value), StateAsync);

    /// <summary>Writes a value. Returns true if the member acknowledged the write.</summary>
    public async Task<bool> TryPutAsync(int id, string key, string value, CancellationToken cancellationToken = default)
    {
        try
        {
            (HttpStatusCode status, _) = await SendAsync(HttpMethod.Put, id, $"kv/{key}", value, cancellationToken: cancellationToken);
            return status is HttpStatusCode.OK or HttpStatusCode.Created;
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or TaskCanceledException)
        {
            return false;
        }
    }

    /// <summary>Reads a value, retrying while the member is unavailable.</summary>
    public async Task<string> GetAsync(int id, string key) => (await SendUntilAvailableAsync(HttpMethod.Get, id, $"kv/{key}")).Body;

    /// <summary>Sends a request, retrying while the member is unavailable, for example because it has no leader.</summary>
    public async Task<(HttpStatusCode Status, string Body)> SendUntilAvailableAsync(
        HttpMethod method,
        int id,
        string path,
        string? body = null,
        string? idempotencyKey = null
    )
    {
        (HttpStatusCode Status, string Body) answer = default;
        await Eventually.TrueAsync(
            $"member {id} responds to {method} {path}",
            async () =>
            {
                try
                {
                    answer = await SendAsync(method, id, path, body, idempotencyKey);
                    return answer.Status != HttpStatusCode.ServiceUnavailable;
                }
                catch (Exception e) when (e is HttpRequestException or SocketException or TaskCanceledException)
                {
                    return false;
                }
            },
            state: StateAsync
        );
        return answer;
    }

    public async Task<(HttpStatusCode Status, string Body)> SendAsync(
        HttpMethod method,
        int id,
        string path,
        string? body = null,
        string? idempotencyKey = null,
        CancellationToken cancellationToken = default
    )
    {
        using var request = new HttpRequestMessage(method, $"http://{HttpAddress(id)}/{path}");
        request.Content = body is null ? null : new ByteArrayContent(Encoding.UTF8.GetBytes(body));
        if (idempotencyKey is not null)
        {
            request.Headers.Add("Idempotency-Key", idempotencyKey);
        }

        using HttpResponseMessage answer = await _http.SendAsync(request, cancellationToken);
        return (answer.StatusCode, await answer.Content.ReadAsStringAsync(cancellationToken));
    }

    /// <summary>Gets one field of a member's status; empty if the member does not respond.</summary>
    public async Task<string> FieldAsync(int id, string name)
    {
        try
        {
            string status = (await SendAsync(HttpMethod.Get, id, "status")).Body;
            return status.Split('\n').FirstOrDefault(l => l.StartsWith(name + " ", StringComparison.Ordinal))?[(name.Length + 1)..] ?? "";
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or TaskCanceledException)
        {
            return "";
        }
    }

    /// <summary>Waits until a field of a member's status has the given value.</summary>
    public async Task IsAsync(int id, string name, string value) =>
        await Eventually.TrueAsync($"{name} of member {id} is {value}", async () => await FieldAsync(id, name) == value, state: StateAsync);

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        foreach (NodeProcess member in _members.Values.Concat(_ended))
        {
            await member.DisposeAsync();
        }

        Directory.Delete(_home, recursive: true);
    }

    private Task<string> StateAsync() => Task.FromResult(Output);

    private int HttpPort(int id) => _ports[(2 * id) - 1];

    private string UnixSocket(int port) => Path.Combine(_home, $"http-{port}");

    // Unix sockets cross network namespaces, so clients still reach a member that is cut off from its peers.
    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken token)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(UnixSocket(context.DnsEndPoint.Port)), token);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
