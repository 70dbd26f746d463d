// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Swarm.EndToEnd.Tests;

/// <summary>Runs members of the sample RaftKeyValue as processes, and sends requests to them.</summary>
internal sealed class KeyValueGroup : IAsyncDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("raft-kv-").FullName;

    // Long enough for a busy machine. A request to a paused member gets no response, so the limit must also end it.
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(30) };
    private readonly List<int> _ports = [];
    private readonly SortedDictionary<int, NodeProcess> _members = [];
    private readonly List<NodeProcess> _ended = [];

    public NodeProcess this[int id] => _members[id];

    public string Peers(int count) => string.Join(',', Enumerable.Range(1, count).Select(i => $"{i}={RaftAddress(i)}"));

    public string RaftAddress(int id) => $"127.0.0.1:{Port((2 * id) - 2)}";

    public string HttpAddress(int id) => $"127.0.0.1:{Port((2 * id) - 1)}";

    public string Data(int id) => Path.Combine(_home, id.ToString(CultureInfo.InvariantCulture));

    /// <summary>Starts or restarts a member.</summary>
    public void Start(int id, int peers, params string[] more)
    {
        if (_members.Remove(id, out NodeProcess? before))
        {
            _ended.Add(before);
        }

        string[] args =
        [
            "--id",
            $"{id}",
            "--peers",
            Peers(peers),
            "--data",
            Data(id),
            "--http",
            HttpAddress(id),
            "--snapshot-entries",
            "50",
        ];
        string[] first = Directory.Exists(Data(id)) || more.Length > 0 ? [] : ["--new"];
        _members[id] = NodeProcess.StartProgram(Tool.Path("RaftKeyValue"), [], [.. args, .. first, .. more]);
    }

    /// <summary>Starts three members and waits for a leader.</summary>
    public static async Task<(KeyValueGroup Group, int Leader)> OfThreeAsync()
    {
        var group = new KeyValueGroup();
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

    /// <summary>Writes a value. Repeats the write until the group acknowledges it.</summary>
    public Task PutAsync(int id, string key, string value) =>
        Eventually.TrueAsync($"member {id} acknowledges the write of {key}", () => TryPutAsync(id, key, value), StateAsync);

    /// <summary>Writes a value. Returns true if the member acknowledged the write.</summary>
    public async Task<bool> TryPutAsync(int id, string key, string value, CancellationToken cancellationToken = default)
    {
        try
        {
            (HttpStatusCode status, _) = await SendAsync(HttpMethod.Put, id, $"kv/{key}", value, cancellationToken);
            return status is HttpStatusCode.OK or HttpStatusCode.Created;
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or TaskCanceledException)
        {
            return false;
        }
    }

    /// <summary>Reads a value. Repeats the request while the member is unavailable.</summary>
    public async Task<string> GetAsync(int id, string key) => (await SendUntilAvailableAsync(HttpMethod.Get, id, $"kv/{key}")).Body;

    /// <summary>Sends a request. Repeats it while the member is unavailable, for example because it knows no leader.</summary>
    public async Task<(HttpStatusCode Status, string Body)> SendUntilAvailableAsync(
        HttpMethod method,
        int id,
        string path,
        string? body = null
    )
    {
        (HttpStatusCode Status, string Body) answer = default;
        await Eventually.TrueAsync(
            $"member {id} responds to {method} {path}",
            async () =>
            {
                try
                {
                    answer = await SendAsync(method, id, path, body);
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
        CancellationToken cancellationToken = default
    )
    {
        using var request = new HttpRequestMessage(method, $"http://{HttpAddress(id)}/{path}");
        request.Content = body is null ? null : new ByteArrayContent(Encoding.UTF8.GetBytes(body));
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

    /// <summary>Waits until a field of a member's status has a value.</summary>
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

    private async Task<string> StateAsync()
    {
        var text = new StringBuilder();
        foreach ((int id, NodeProcess member) in _members)
        {
            text.AppendLine(
                $"-- {id}: leader {await FieldAsync(id, "leader")}, applied {await FieldAsync(id, "applied")}\n{member.Output}"
            );
        }

        return text.ToString();
    }

    private int Port(int i)
    {
        while (_ports.Count <= i)
        {
            _ports.Add(ProcessCluster.FreePort());
        }

        return _ports[i];
    }
}
