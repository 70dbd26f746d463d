// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Docker.DotNet;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Runtime.Docker;
using Swarm.Store;
using Swarm.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests;

/// <summary>
/// A manager and agents that share one real engine, plus registries on the engine's network. Each node connects differently:
/// <list type="bullet">
/// <item>node-1 uses the newest API.</item>
/// <item>node-2 uses API 1.24, and node-3 uses API 1.39.</item>
/// <item>node-4 uses TCP and API 1.41.</item>
/// <item>node-5 requires an API version that the engine does not support.</item>
/// <item>node-6 has an engine that is older than Docker 1.12.</item>
/// </list>
/// </summary>
public sealed class BadInputCluster : IAsyncLifetime
{
    public const string Present = "node-1";
    public const string Oldest = "node-2";
    public const string Middle = "node-3";
    public const string Remote = "node-4";
    public const string Rejected = "node-5";
    public const string TooOld = "node-6";

    /// <summary>
    /// The node with a short registry timeout, for testing unresponsive registries. The other nodes wait longer, because a response can
    /// take several seconds on a busy machine.
    /// </summary>
    public const string Impatient = Middle;

    private readonly List<DockerExecutor> _executors = [];
    private readonly CancellationTokenSource _stop = new();
    private Socket _hanging = null!;
    private TcpListener _tcp = null!;
    private WebApplication _tooOld = null!;
    private TestCluster _cluster = null!;

    internal PrivateEngine Engine { get; private set; } = null!;

    internal DockerClient Others { get; private set; } = null!;

    internal BadInputRegistry Open { get; private set; } = null!;

    internal BadInputRegistry Locked { get; private set; } = null!;

    /// <summary>The address of a registry that accepts connections and never responds.</summary>
    internal static string Hanging => "127.0.0.1:5003";

    /// <summary>An address where nothing is listening.</summary>
    internal static string Absent => "127.0.0.1:5004";

    internal SwarmClient Client => _cluster.Client;

    internal Ctl Ctl => new(Client);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        Engine = await PrivateEngine.StartAsync(new() { Name = "bad-input" }, Cancel);
        Others = new DockerClientBuilder().WithEndpoint(Engine.Endpoint).Build();
        Open = await BadInputRegistry.StartAsync(Engine, 5001, locked: false);
        Locked = await BadInputRegistry.StartAsync(Engine, 5002, locked: true);
        _hanging = BadInputRegistry.Hang(Engine, 5003);
        _tcp = new TcpListener(IPAddress.Loopback, 0);
        _tcp.Start();
        _ = ForwardAsync();
        _tooOld = await StartTooOldAsync();
        _cluster = await TestCluster.StartAsync(new TestClusterOptions { Workers = 5, Executors = MakeExecutor });
    }

    /// <summary>Creates the spec of a container service that is pinned to one node. Its single task is never replaced.</summary>
    internal static ServiceSpec Spec(string name, string node, Action<Api.ContainerSpec>? change = null)
    {
        var container = new Api.ContainerSpec { Image = PrivateEngine.Image };
        change?.Invoke(container);
        return new ServiceSpec
        {
            Annotations = new Annotations { Name = name },
            Replicated = new ReplicatedService { Replicas = 1 },
            Task = new Api.TaskSpec
            {
                Container = container,
                Placement = new Api.Placement { Constraints = { $"node.hostname=={node}" } },
                Restart = new Api.RestartPolicy { Condition = Api.RestartPolicy.Types.RestartCondition.None },
            },
        };
    }

    /// <summary>Waits until a task of a service matches the condition.</summary>
    internal async Task<ClusterTask> UntilTaskAsync(string service, string what, Func<ClusterTask, bool> desired)
    {
        ClusterTask? found = null;
        string Seen() => string.Join("; ", Tasks(_cluster.State).Select(static t => $"{t.Status.State} '{t.Status.Err}'"));
        IEnumerable<ClusterTask> Tasks(StoreView state) => state.All<ClusterTask>().Where(t => t.ServiceAnnotations?.Name == service);
        try
        {
            await _cluster.WaitUntilAsync(what, state => (found = Tasks(state).FirstOrDefault(desired)) is not null, TestLimits.Hang);
        }
        catch (TimeoutException)
        {
            Assert.Fail($"timeout after {TestLimits.HangSeconds} s: {what}. The tasks are: {Seen()}");
        }

        return found!;
    }

    internal Task<ClusterTask> UntilRunsAsync(string service) =>
        UntilTaskAsync(service, $"a task of {service} runs", static t => t.Status.State == TaskState.Running);

    /// <summary>
    /// Waits until one of the service's tasks fails, then checks that every command that shows the task prints the full reason.
    /// </summary>
    internal async Task<string> FailsAsync(string service, TaskState state, params string[] words)
    {
        ClusterTask task = await UntilTaskAsync(service, $"a task of {service} fails", static t => t.Status.Err.Length > 0);
        string listed = (await Ctl.SucceedAsync("task", "ls", "--all"))
            .Split('\n')
            .Single(line => line.StartsWith(task.Id, StringComparison.Ordinal));
        string inspected = await Ctl.SucceedAsync("task", "inspect", task.Id);
        string whole = await Ctl.SucceedAsync("service", "inspect", service);
        await Ctl.SucceedAsync("service", "rm", service);

        TestContext.Current.TestOutputHelper?.WriteLine($"{service}: {task.Status.State}: {task.Status.Err}");
        Assert.Equal(state, task.Status.State);
        Assert.EndsWith(task.Status.Err, listed, StringComparison.Ordinal);
        Assert.Contains("  " + state.ToString().ToUpperInvariant() + " ", listed, StringComparison.Ordinal);
        Assert.Contains($": {task.Status.Err}\n", inspected, StringComparison.Ordinal);
        Assert.Contains($": {task.Status.Err}\n", whole, StringComparison.Ordinal);
        Assert.All(words, word => Assert.Contains(word, task.Status.Err, StringComparison.Ordinal));
        Assert.InRange(task.Status.Err.Length, 20, 400);
        Assert.DoesNotContain("Exception", task.Status.Err, StringComparison.Ordinal);
        return task.Status.Err;
    }

    public async ValueTask DisposeAsync()
    {
        if (_cluster is not null)
        {
            await _cluster.DisposeAsync();
        }

        foreach (DockerExecutor executor in _executors)
        {
            await executor.DisposeAsync();
        }

        await _stop.CancelAsync();
        _tcp?.Dispose();
        await (_tooOld?.DisposeAsync() ?? default);
        _hanging?.Dispose();
        await (Open?.DisposeAsync() ?? default);
        await (Locked?.DisposeAsync() ?? default);
        Others?.Dispose();
        await (Engine?.DisposeAsync() ?? default);
        _stop.Dispose();
    }

    private DockerExecutor[] MakeExecutor(string node)
    {
        var executor = new DockerExecutor(
            new DockerExecutorOptions
            {
                Endpoint = node switch
                {
                    Remote => new Uri($"tcp://{_tcp.LocalEndpoint}"),
                    TooOld => new Uri(_tooOld.Urls.Single()),
                    _ => Engine.Endpoint,
                },
                ApiVersion = node switch
                {
                    Oldest => "1.24",
                    Middle => "1.39",
                    Remote => "1.41",
                    Rejected => "1.99",
                    _ => null,
                },
                CallTimeout = TestLimits.Hang,
                PullStallTimeout = node == Impatient ? TimeSpan.FromMilliseconds(500) : new DockerExecutorOptions().PullStallTimeout,
            }
        );
        _executors.Add(executor);
        return [executor];
    }

    // Engines this old are no longer available, so fake the first response, which is all that's needed.
    private static async Task<WebApplication> StartTooOldAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        WebApplication engine = builder.Build();
        engine.MapGet("/version", static () =>
            Results.Text("""{"Version":"1.11.2","ApiVersion":"1.23","Os":"linux"}""", "application/json")
        );
        await engine.StartAsync(Cancel);
        return engine;
    }

    // Forwards a local TCP port to the engine's socket, to simulate a remote engine.
    private async Task ForwardAsync()
    {
        try
        {
            while (true)
            {
                _ = CarryAsync(await _tcp.AcceptTcpClientAsync(_stop.Token));
            }
        }
        catch (OperationCanceledException)
        {
            // The test is over.
        }
    }

    private async Task CarryAsync(TcpClient from)
    {
        try
        {
            using (from)
            {
                using var to = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                await to.ConnectAsync(new UnixDomainSocketEndPoint(Engine.Endpoint.LocalPath), _stop.Token);
                using var engine = new NetworkStream(to);
                NetworkStream node = from.GetStream();
                await Task.WhenAny(node.CopyToAsync(engine, _stop.Token), engine.CopyToAsync(node, _stop.Token));
            }
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
        {
            // One side closed the connection.
        }
    }
}
