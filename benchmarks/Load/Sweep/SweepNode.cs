// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using Load.DockerLoad;
using Load.Scale;
using Swarm.Client;
using Swarm.Tests;

namespace Load.Sweep;

/// <summary>A swarmd process, and the four interfaces through which users call it.</summary>
internal sealed class SweepNode : IAsyncDisposable
{
    private readonly ServerProcess _server;
    private readonly string _swarmctl;
    private readonly string _socket;
    private readonly HttpClient _docker;
    private readonly HttpClient _dashboard;

    public SweepNode(string swarmd, string swarmctl, Uri engine)
    {
        Folder = ServerProcess.CreateFolder("sweep");
        string[] addresses = Loopback.FindAddresses(2);
        string docker = Path.Combine(Folder, "docker.sock");
        _swarmctl = swarmctl;
        _socket = Path.Combine(Folder, "control.sock");
        _server = new ServerProcess(
            swarmd,
            Folder,
            [
                $"--state-dir={Folder}/state",
                $"--listen-control-api={_socket}",
                $"--listen-remote-api={addresses[0]}",
                $"--dashboard={addresses[1]}",
                $"--docker-api=unix://{docker}",
                $"--engine-addr={engine}",
                "--networks=off",
            ]
        );
        Client = new SwarmClient(_socket);
        _docker = EngineHttp.CreateClient(docker);
        _dashboard = new HttpClient { BaseAddress = new Uri($"http://{addresses[1]}/") };
    }

    public string Folder { get; }

    public Process Process => _server.Process;

    public SwarmClient Client { get; }

    public async Task StartAsync()
    {
        await Eventually.TrueAsync("swarmd is ready", () =>
        {
            _server.ThrowIfEnded();
            return Task.FromResult(
                File.Exists($"{Folder}/log")
                    && File.ReadAllText($"{Folder}/log").Contains("session with the manager", StringComparison.Ordinal)
            );
        });
        var link = new Uri((await CtlAsync("dashboard", "login")).Trim());
        string session = await SendAsync(_dashboard, HttpMethod.Post, "login", $$"""{"code":"{{link.Fragment[1..]}}"}""");
        _dashboard.DefaultRequestHeaders.Add("Swarm-Session", (string?)JsonNode.Parse(session)!["accessToken"]);
    }

    public async Task<string> CtlAsync(params string[] arguments)
    {
        ProcessTextOutput result = await Process.RunAndCaptureTextAsync(_swarmctl, ["--socket", _socket, .. arguments]);
        return result.ExitStatus.ExitCode == 0
            ? result.StandardOutput
            : throw new InvalidDataException($"swarmctl {string.Join(' ', arguments)} failed: {result.StandardError}");
    }

    public Task<string> DockerAsync(string path, string? json = null) =>
        SendAsync(_docker, json is null ? HttpMethod.Get : HttpMethod.Post, path, json);

    public Task<string> DashboardAsync(string path, string? json = null) =>
        SendAsync(_dashboard, json is null ? HttpMethod.Get : HttpMethod.Post, $"api/{path}", json);

    /// <summary>Reads one of the dashboard's streams until a line contains some text.</summary>
    public async Task FollowDashboardAsync(string path, string until)
    {
        using var reader = new StreamReader(await _dashboard.GetStreamAsync(new Uri($"api/{path}", UriKind.Relative)));
        while (
            !(await reader.ReadLineAsync() ?? throw new InvalidDataException($"{path} lacks '{until}'")).Contains(
                until,
                StringComparison.Ordinal
            )
        )
        {
            // Only the cost of sending matters.
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Client.DisposeAsync();
        _docker.Dispose();
        _dashboard.Dispose();
        _server.Dispose();
    }

    private static async Task<string> SendAsync(HttpClient http, HttpMethod method, string path, string? json)
    {
        using var request = new HttpRequestMessage(method, new Uri(path, UriKind.Relative));
        request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await http.SendAsync(request);
        string text = await response.Content.ReadAsStringAsync();
        return response.IsSuccessStatusCode ? text : throw new InvalidDataException($"{path} failed: {text}");
    }
}
