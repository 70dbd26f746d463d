// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Gateway.Serving;
using Swarm.Gateway.Tests.Support;
using Swarm.ServiceDiscovery;

namespace Swarm.Gateway.Tests.Serving;

/// <summary>Restarts a gateway. The test acts as systemd, and as the node with its key.</summary>
public sealed class GatewayRestartTests : IAsyncDisposable, ISocketStore
{
    private const string Host = "shop.example";
    private const string Url = "https://shop.example/";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("swarm-gateway-");
    private readonly Dictionary<IPEndPoint, Socket> _sockets = [];
    private readonly List<HttpsGateway> _gateways = [];
    private readonly RetryClock _time = new();
    private readonly TaskCompletionSource _leader = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Channel<TaskCompletionSource> _slowRequests = Channel.CreateUnbounded<TaskCompletionSource>();
    private volatile ByteString? _nodeKey = ByteString.CopyFromUtf8("first key");
    private SwarmEndpoint _task = null!;

    private string StateFile => Path.Combine(_directory.FullName, "gateway");

    [Fact]
    public async Task Restart_WithoutALeader_ServesTheClientThatHasWaited_AndFollowsTheLeaderLater()
    {
        HttpsGateway first = await StartFirstAsync();
        await AdvanceUntilAsync(first.StopAsync());
        using HttpClient client = first.CreateClient();
        Task<string> waiting = client.GetStringAsync(Url);

        HttpsGateway next = await StartNextAsync();

        Assert.Equal("page", await waiting);
        Assert.Equal("token.account", await next.Http.GetStringAsync("http://shop.example/.well-known/acme-challenge/token"));
        _leader.SetResult();
        await Eventually.TrueAsync("the removed service is gone", async () => await next.GetStatusAsync(Url) == HttpStatusCode.NotFound);
    }

    [Fact]
    public async Task Start_WithoutKeptSockets_PrefersTheLeader_AndThenUsesItsLastState()
    {
        await (await StartFirstAsync(keepsSockets: false)).StopAsync();

        HttpsGateway next = await StartNextAsync(keepsSockets: false);

        Assert.Equal(HttpStatusCode.ServiceUnavailable, await next.GetStatusAsync("http://shop.example/"));
        await AdvanceUntilAsync(async () => await next.GetStatusAsync("http://shop.example/") == HttpStatusCode.PermanentRedirect);
        await AdvanceUntilAsync(async () => await next.GetStatusAsync(Url) == HttpStatusCode.OK);
    }

    [Fact]
    public async Task Stop_DuringSlowRequests_ServesNewClients_AlsoIfOneBeginsLater()
    {
        HttpsGateway first = await StartFirstAsync();
        Task<string> slow = first.Http.GetStringAsync(Url + "slow");
        TaskCompletionSource slowEnd = await _slowRequests.Reader.ReadAsync();

        Task stopped = first.StopAsync();
        await VisitForTenSecondsAsync();
        Task<string> later = first.Http.GetStringAsync(Url + "slow");
        TaskCompletionSource laterEnd = await _slowRequests.Reader.ReadAsync();
        slowEnd.SetResult();
        Assert.Equal("page", await slow);
        await VisitForTenSecondsAsync();
        laterEnd.SetResult();

        Assert.Equal("page", await later);
        await AdvanceUntilAsync(stopped);

        async Task VisitForTenSecondsAsync()
        {
            for (int i = 0; i < 5; i++)
            {
                _time.Advance(TimeSpan.FromSeconds(2));
                using HttpClient client = first.CreateClient();
                await AdvanceUntilAsync(client.GetStringAsync(Url));
            }
        }
    }

    [Fact]
    public async Task Stop_RequestNeverEnds_AbortsItAfterTheTimeout_AndNamesTheOption()
    {
        HttpsGateway first = await StartFirstAsync();
        Task<string> slow = first.Http.GetStringAsync(Url + "slow");
        await _slowRequests.Reader.ReadAsync();

        Task stopped = first.StopAsync();
        await AdvanceUntilAsync(() => Task.FromResult(stopped.IsCompleted), seconds: 86_400);

        await Assert.ThrowsAsync<HttpRequestException>(() => slow);
        Assert.Matches("aborting 1 in-flight requests\\. .* --gateway-stop-timeout", Assert.Single(first.Log.Warnings));
    }

    [Fact]
    public async Task Restart_ServiceIsAtZero_RemembersThatItsClientsWait()
    {
        HttpsGateway first = await StartFirstAsync(hasTask: false);
        await first.Traffic.MeasureTrafficAsync([new ScaledService { ServiceId = "id-shop", ScalesToZero = true }], default);
        await AdvanceUntilAsync(first.StopAsync());
        HttpsGateway next = await StartNextAsync();
        next.Cluster.Put("shop", [(GatewayLabels.Host, Host)], _task);
        next.Traffic.WatchClients(() => _leader.TrySetResult());

        Assert.Equal("page", await next.Http.GetStringAsync(Url));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 20)]
    public async Task Restart_TheSavedTaskHasEnded_TheClientWaitsForTheLeader(bool scalesToZero, int secondsLater)
    {
        using var ended = new Socket(SocketType.Stream, ProtocolType.Tcp);
        ended.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        HttpsGateway first = await StartFirstAsync(endedPort: ((IPEndPoint)ended.LocalEndPoint!).Port);
        await first.Traffic.MeasureTrafficAsync([new ScaledService { ServiceId = "id-shop", ScalesToZero = scalesToZero }], default);
        await AdvanceUntilAsync(first.StopAsync());
        HttpsGateway next = await StartNextAsync();
        await next.Http.GetStringAsync("http://shop.example/.well-known/acme-challenge/token");
        _time.Advance(TimeSpan.FromSeconds(secondsLater));

        Task retry = _time.WaitForRetryAsync();
        Task<string> page = next.Http.GetStringAsync(Url);
        await Task.WhenAny(page, retry);
        next.Cluster.Put("shop", [(GatewayLabels.Host, Host)], _task);
        _leader.SetResult();

        await Eventually.TrueAsync("the request ends", () =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(20));
            return Task.FromResult(page.IsCompleted);
        });
        Assert.Equal("page", await page);
    }

    [Fact]
    public async Task StateFile_NeedsTheLatestKeyOfTheNode_WhichALockedNodeGetsLater()
    {
        HttpsGateway first = await StartFirstAsync();
        await AdvanceUntilAsync(() => Task.FromResult(File.Exists(StateFile)));
        _nodeKey = ByteString.CopyFromUtf8("renewed key");
        await AdvanceUntilAsync(first.StopAsync());
        Assert.DoesNotContain(Host, await File.ReadAllTextAsync(StateFile), StringComparison.Ordinal);
        Assert.True(OperatingSystem.IsWindows() || File.GetUnixFileMode(StateFile) == (UnixFileMode.UserRead | UnixFileMode.UserWrite));

        _nodeKey = null;
        HttpsGateway next = await StartNextAsync();
        _nodeKey = ByteString.CopyFromUtf8("renewed key");
        _time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal("page", await next.Http.GetStringAsync(Url));
    }

    [Theory]
    [InlineData("another key", null)]
    [InlineData("first key", 0)]
    [InlineData("first key", 100)]
    public async Task StateFile_IsForeignOrCorrupt_IsReported_AndTheLeaderReplacesIt(string key, int? length)
    {
        await AdvanceUntilAsync((await StartFirstAsync()).StopAsync());
        _nodeKey = ByteString.CopyFromUtf8(key);
        if (length is { } kept)
        {
            await File.WriteAllBytesAsync(StateFile, (await File.ReadAllBytesAsync(StateFile))[..kept]);
        }

        HttpsGateway next = await StartNextAsync();
        next.Cluster.Put("shop", [(GatewayLabels.Host, Host)], _task);
        next.SendHost(Host);
        _leader.SetResult();

        Assert.Equal("page", await next.Http.GetStringAsync(Url));
        Assert.Contains("is corrupt or was encrypted with a previous node key", Assert.Single(next.Log.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task StateFile_OfVersion010_IsRead()
    {
        await AdvanceUntilAsync((await StartFirstAsync()).StopAsync());
        string json = $$"""
            { "Certificates": "GAE=", "ScaledToZero": [], "Routes": [{ "IsBalanced": false,
              "Service": { "Id": "1", "Name": "old", "Hosts": "old.example", "Path": "", "RedirectedHosts": "" },
              "Endpoints": [{ "Id": "2", "Host": "127.0.0.1", "Port": {{_task.Port}} }] }] }
            """;
        await File.WriteAllBytesAsync(StateFile, GatewayStateFile.Encrypt(ByteString.CopyFromUtf8(json).Span, _nodeKey!));

        HttpsGateway next = await StartNextAsync();

        Assert.Equal("page", await next.Http.GetStringAsync("http://old.example/"));
    }

    [Fact]
    public async Task StateFile_CannotBeWritten_IsReportedOnce_AndIsWrittenLater()
    {
        _directory.Delete();
        HttpsGateway first = await StartFirstAsync();
        await AdvanceUntilAsync(() => Task.FromResult(first.Log.Warnings.Length > 0));
        await AdvanceUntilAsync(first.Http.GetStringAsync(Url));

        _directory.Create();

        await AdvanceUntilAsync(() => Task.FromResult(File.Exists(StateFile)));
        Assert.Contains("failed to save its routes", Assert.Single(first.Log.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task StateFile_NodeLosesItsLabel_IsDeleted()
    {
        HttpsGateway first = await StartFirstAsync();
        await AdvanceUntilAsync(() => Task.FromResult(File.Exists(StateFile)));

        first.LoseLabel();

        await AdvanceUntilAsync(() => Task.FromResult(!File.Exists(StateFile)));
    }

    Socket? ISocketStore.Find(IPEndPoint address) => _sockets.GetValueOrDefault(address);

    void ISocketStore.Add(IPEndPoint address, Socket socket) => _sockets.Add(address, socket);

    public async ValueTask DisposeAsync()
    {
        foreach (HttpsGateway gateway in _gateways)
        {
            await gateway.DisposeAsync();
        }

        foreach (Socket socket in _sockets.Values)
        {
            socket.Dispose();
        }

        _directory.Delete(recursive: true);
    }

    private HttpsGateway Create(bool keepsSockets)
    {
        var gateway = new HttpsGateway(
            static options => options.StopTimeout = TimeSpan.FromDays(1),
            services =>
            {
                services.AddSingleton<TimeProvider>(_time).AddSingleton<Func<GatewayStorage?>>(() => new(StateFile, () => _nodeKey));
                if (keepsSockets)
                {
                    services.AddSingleton<ISocketStore>(this);
                }
            },
            _gateways.LastOrDefault()
        );
        _gateways.Add(gateway);
        return gateway;
    }

    private async Task<HttpsGateway> StartFirstAsync(bool keepsSockets = true, bool hasTask = true, int? endedPort = null)
    {
        HttpsGateway first = Create(keepsSockets);
        _task = await first.AddServerAsync(async context =>
        {
            if (context.Request.Path == "/slow")
            {
                var end = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                _slowRequests.Writer.TryWrite(end);
                await end.Task.WaitAsync(context.RequestAborted);
            }

            await context.Response.WriteAsync("page");
        });
        SwarmEndpoint task = endedPort is { } port ? _task with { Port = port } : _task;
        first.Cluster.Put("shop", [(GatewayLabels.Host, Host)], hasTask ? [task] : []);
        first.SendHost(Host);
        await first.StartAsync();
        return first;
    }

    private async Task<HttpsGateway> StartNextAsync(bool keepsSockets = true)
    {
        HttpsGateway next = Create(keepsSockets);
        next.Cluster.Ready = _leader.Task;
        await next.ListenAsync();
        return next;
    }

    private async Task AdvanceUntilAsync(Task task)
    {
        await AdvanceUntilAsync(() => Task.FromResult(task.IsCompleted));
        await task;
    }

    private Task AdvanceUntilAsync(Func<Task<bool>> condition, int seconds = 2) => Eventually.TrueAsync("the gateway continues", () =>
        {
            _time.Advance(TimeSpan.FromSeconds(seconds));
            return condition();
        });

    /// <summary>Signals when a request is waiting to be retried. No other timer in a leaderless gateway is that short.</summary>
    private sealed class RetryClock : FakeTimeProvider
    {
        private volatile TaskCompletionSource? _planned;

        public Task WaitForRetryAsync() => (_planned = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            if (dueTime > TimeSpan.Zero && dueTime <= TimeSpan.FromMilliseconds(100))
            {
                _planned?.TrySetResult();
            }

            return base.CreateTimer(callback, state, dueTime, period);
        }
    }
}
