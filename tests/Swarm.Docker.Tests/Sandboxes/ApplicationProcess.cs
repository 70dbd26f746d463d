// SPDX-License-Identifier: Apache-2.0
using System.Net.Http.Json;
using System.Net.Sockets;
using Swarm.Client;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>A <c>Swarm.Sandboxes.Host</c> process. <see cref="Client"/> reaches it through its control socket.</summary>
internal sealed class ApplicationProcess : LabApplication
{
    private readonly HttpClient _http;
    private readonly SandboxLab _lab;
    private NodeProcess? _process;
    private string[] _launcher = [];
    private volatile bool _isReady;

    public ApplicationProcess(SandboxLab lab, string name, PrivateEngine engine)
        : base(lab.PathOf(name))
    {
        _lab = lab;
        Engine = engine;
        string socket = Path.Combine(Home, "control.sock");
        Client = new SwarmClient(socket);
        _http = new HttpClient(new SocketsHttpHandler { UseProxy = false, ConnectCallback = ConnectAsync }) { Timeout = TestLimits.Hang };

        // During a restart, a kept connection could still reach the previous instance.
        _http.DefaultRequestHeaders.ConnectionClose = true;
        Variables = new()
        {
            ["HOME"] = Home,
            ["DOCKER_HOST"] = engine.Endpoint.OriginalString,
            ["ASPNETCORE_URLS"] = $"http://{WebAddress};http://unix:{HttpSocket}",
            ["ASPNETCORE_CONTENTROOT"] = Directory.CreateDirectory(Path.Combine(Home, "content")).FullName,
            ["Swarm__Hostname"] = name,
            ["Swarm__StateDirectory"] = Path.Combine(Home, "state"),
            ["Swarm__Addresses__ControlSocket"] = socket,
        };
    }

    public PrivateEngine Engine { get; }

    public string WebAddress { get; } = $"127.0.0.1:{TestPorts.Take()}";

    public Dictionary<string, string> Variables { get; }

    public string StateDirectory => Variables["Swarm__StateDirectory"];

    public int Pid => _process!.Pid;

    public override SwarmClient Client { get; }

    public override bool IsRunning => _isReady;

    public string Output => _process?.Output ?? "";

    protected override IEnumerable<string> Log => Output.Split('\n');

    // Unlike the port, this is reachable if the application has its own network.
    private string HttpSocket => Path.Combine(Home, "web.sock");

    public async Task StartAsync(params string[] launcher)
    {
        _launcher = launcher;
        Launch();
        await WaitUntilReadyAsync();
    }

    /// <summary>Starts the process as it was last started, without waiting for it.</summary>
    public NodeProcess Launch()
    {
        File.Delete(HttpSocket);
        string[] command = [.. _launcher, Tool.Path("Swarm.Sandboxes.Host")];
        return _process = NodeProcess.StartProgram(command[0], Variables, command[1..]);
    }

    public async Task WaitUntilReadyAsync()
    {
        await Eventually.TrueAsync($"{Name} is ready", ProbeAsync);
        _isReady = true;
    }

    public async Task StopAsync()
    {
        await _process!.StopAsync();
        await KillAsync();
    }

    public async Task KillAsync()
    {
        _isReady = false;
        if (_process is { } process)
        {
            _process = null;
            await process.KillAsync();
            await process.DisposeAsync();
        }
    }

    public override async Task RestartAsync()
    {
        await KillAsync();
        await StartAsync(_launcher);
    }

    public Task<T> GetAsync<T>(string path)
        where T : struct => _http.GetFromJsonAsync<T>(new Uri($"http://{WebAddress}/{path}"));

    /// <summary>Has the application call <c>RunAsync</c>, with the input on stdin and in <c>/in</c>. Collects <c>/data/out</c>.</summary>
    /// <returns>The result, or null if the test killed the application first.</returns>
    public async Task<RunResult?> RunAsync(string? id, string script, byte[] input)
    {
        NodeProcess? process = _isReady ? _process : null;
        try
        {
            var request = new
            {
                id,
                SandboxLab.Image,
                script,
                _lab.Shared,
                input,
            };
            using HttpResponseMessage response = await _http.PostAsJsonAsync(new Uri($"http://{WebAddress}/run"), request);
            if (!response.IsSuccessStatusCode)
            {
                Assert.Fail($"{Name} failed to run '{script}': {await response.Content.ReadAsStringAsync()}");
            }

            return await response.Content.ReadFromJsonAsync<RunResult>();
        }
        catch (HttpRequestException) when (process is null || process != _process)
        {
            return null;
        }
        catch (TaskCanceledException e)
        {
            throw new TimeoutException($"{Name} returned no result for '{script}'", e);
        }
    }

    public override async ValueTask DisposeAsync()
    {
        await Client.DisposeAsync();
        await KillAsync();
        _http.Dispose();
    }

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(HttpSocket), cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private async Task<bool> ProbeAsync()
    {
        Assert.True(_process!.IsRunning, $"{Name} exited during startup");
        try
        {
            using HttpResponseMessage response = await _http.GetAsync(new Uri($"http://{WebAddress}/health/ready"));
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
