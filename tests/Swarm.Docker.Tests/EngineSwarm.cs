// SPDX-License-Identifier: Apache-2.0
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests;

/// <summary>An engine's built-in swarm mode, whose managers run SwarmKit.</summary>
internal sealed class EngineSwarm(PrivateEngine engine) : IDisposable
{
    /// <summary>The address of the engine's manager in the engine's network.</summary>
    public const string Address = "127.0.0.1:2377";

    /// <summary>The number of log entries between snapshots after <see cref="KeepSnapshotsOnlyAsync"/>.</summary>
    public const int SnapshotInterval = 5;

    private const string Leads = " leads";

    private readonly HttpClient _http = new(
        new SocketsHttpHandler
        {
            ConnectCallback = async (_, cancellationToken) =>
            {
                var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                await socket.ConnectAsync(new UnixDomainSocketEndPoint(engine.Endpoint.LocalPath), cancellationToken);
                return new NetworkStream(socket, ownsSocket: true);
            },
        }
    )
    {
        BaseAddress = new Uri("http://engine/v1.41/"),
    };

    /// <summary>The control socket of the engine's manager, which serves SwarmKit's control API.</summary>
    public string ControlSocket => Path.Combine(engine.Root, "exec", "swarm", "control.sock");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public Task InitAsync() => PostAsync("swarm/init", new JsonObject { ["ListenAddr"] = Address, ["AdvertiseAddr"] = "127.0.0.1" });

    public async Task JoinAsync(string manager, string token, string address = "127.0.0.1")
    {
        var request = new JsonObject
        {
            ["ListenAddr"] = $"{address}:2377",
            ["AdvertiseAddr"] = address,
            ["RemoteAddrs"] = new JsonArray(manager),
            ["JoinToken"] = token,
        };
        try
        {
            await PostAsync("swarm/join", request);
        }
        catch (HttpRequestException e) when (e.Message.Contains("continue in the background", StringComparison.Ordinal))
        {
            // Docker times out the request after 20 s, which can happen on a busy machine, but the engine keeps joining in the background.
            await Eventually.TrueAsync("the engine joins the cluster", async () =>
                (string?)(await GetAsync("info"))["Swarm"]?["LocalNodeState"] == "active"
            );
        }
    }

    public async Task<string> ManagerTokenAsync() => (string)(await GetAsync("swarm"))["JoinTokens"]!["Manager"]!;

    /// <summary>Gets the managers as the engine reports them: name, <c>reachable</c> or not, and whether it is the leader.</summary>
    public async Task<string> ManagersAsync()
    {
        IEnumerable<string> managers = (await GetAsync("nodes"))
            .AsArray()
            .Where(static n => n!["ManagerStatus"] is not null)
            .Select(static n =>
                $"{n!["Description"]?["Hostname"]} {n["ManagerStatus"]!["Reachability"]}{(n["ManagerStatus"]!["Leader"] is null ? "" : Leads)}"
            );
        return string.Join(", ", managers.Order(StringComparer.Ordinal));
    }

    public async Task SetRoleAsync(string hostname, string role)
    {
        JsonNode node = (await GetAsync("nodes")).AsArray().Single(n => (string?)n!["Description"]?["Hostname"] == hostname)!;
        await PostAsync(
            $"nodes/{node["ID"]}/update?version={node["Version"]!["Index"]}",
            new JsonObject { ["Role"] = role, ["Availability"] = "active" }
        );
    }

    /// <summary>Configures the leader to snapshot often and keep almost no log entries, so that a new member is sent a snapshot.</summary>
    public async Task KeepSnapshotsOnlyAsync()
    {
        JsonNode swarm = await GetAsync("swarm");
        JsonObject spec = swarm["Spec"]!.AsObject();
        spec["Raft"]!["SnapshotInterval"] = SnapshotInterval;
        spec["Raft"]!["LogEntriesForSlowFollowers"] = 1;
        await PostAsync($"swarm/update?version={swarm["Version"]!["Index"]}", (JsonObject)spec.DeepClone());
    }

    public Task CreateSecretAsync(string name) =>
        PostAsync("secrets/create", new JsonObject { ["Name"] = name, ["Data"] = Convert.ToBase64String(Encoding.UTF8.GetBytes(name)) });

    public async Task<string> SecretsAsync() =>
        string.Join(
            ' ',
            (await GetAsync("secrets")).AsArray().Select(static s => (string)s!["Spec"]!["Name"]!).Order(StringComparer.Ordinal)
        );

    /// <summary>Waits until the engine reports these managers. If the string names no leader, any of them may lead.</summary>
    public Task ManagersAreAsync(string managers, Func<string> state) =>
        Eventually.TrueAsync(
            $"managers are {managers}",
            async () =>
            {
                try
                {
                    string found = await ManagersAsync();
                    bool hasLeader = managers.Contains(Leads, StringComparison.Ordinal);
                    return managers == (hasLeader ? found : found.Replace(Leads, "", StringComparison.Ordinal));
                }
                catch (HttpRequestException)
                {
                    // The engine currently has no leader, or hasn't joined the cluster yet.
                    return false;
                }
            },
            () => Task.FromResult(state())
        );

    public void Dispose() => _http.Dispose();

    private async Task<JsonNode> GetAsync(string path)
    {
        using HttpResponseMessage answer = await _http.GetAsync(path, Cancel);
        return JsonNode.Parse(await SucceededAsync(answer))!;
    }

    private async Task PostAsync(string path, JsonObject body)
    {
        using HttpResponseMessage answer = await _http.PostAsJsonAsync(path, body, Cancel);
        await SucceededAsync(answer);
    }

    private static async Task<string> SucceededAsync(HttpResponseMessage answer)
    {
        string text = await answer.Content.ReadAsStringAsync(Cancel);
        return answer.IsSuccessStatusCode
            ? text
            : throw new HttpRequestException($"{answer.RequestMessage!.RequestUri!.AbsolutePath}: {text}");
    }
}
