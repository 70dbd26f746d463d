// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Tests.Support;
using Swarm.Runtime.Docker;
using Swarm.Runtime.Docker.Internal;
using Swarm.Tests.Engines;

namespace Swarm.EngineApi.Tests.Forwarding;

/// <summary>Forwards requests to a fake engine that loses responses, hangs or sends nonsense.</summary>
public sealed class EngineFaultTests : IAsyncDisposable
{
    private const int Never = -1;
    private const int Minute = 60;
    private const int Hour = 3600;

    private readonly EngineKit _kit = new();
    private readonly FakeTimeProvider _time = new();
    private readonly TaskCompletionSource<FakeCall> _arrived = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Fact]
    public async Task Request_ResponseIsLost_ArrivesOnce()
    {
        await using var engine = new DroppingServer();
        EngineApp app = await _kit.StartAsync(configure: services =>
            services.Configure<DockerEngineApiOptions>(o => o.Engine = new Uri($"tcp://127.0.0.1:{engine.Port}"))
        );

        await engine.AssertProxySendsOnceAsync(app.Address.Port, "/v1.41/containers/job", "503");

        engine.Dropped.Clear();
        Assert.Equal("503", await DroppingServer.SendAsync(app.Address.Port, "POST", "/networks/prune"));
        Assert.Equal(["prune"], engine.Dropped);
    }

    [Theory]
    [InlineData("GET /v1.41/containers/wait/json", Minute, Minute)]
    [InlineData("GET /v1.41/containers/json?size=1", Hour, Hour)]
    [InlineData("POST /v1.41/containers/a/start", Minute, Minute)]
    [InlineData("POST /v1.41/containers/a/stop?t=600", 600 + Minute, Minute)]
    [InlineData("POST /v1.41/containers/a/stop?t=-1", Never, Minute)]
    [InlineData("POST /v1.41/containers/a/restart?t=99999999999999999999", Never, Minute)]
    [InlineData("POST /v1.41/containers/a/stop", Hour, Minute)]
    [InlineData("DELETE /v1.41/containers/wait", Hour, Hour)]
    [InlineData("POST /v1.41/containers/a/wait", Minute, Never)]
    [InlineData("POST /v1.29/containers/a/wait", Never, Never)]
    [InlineData("POST /v1.41/containers/a/attach", Minute, Never)]
    [InlineData("POST /v1.41/exec/a/start", Minute, Never)]
    [InlineData("GET /v1.41/containers/a/logs?follow=true", Minute, Never)]
    [InlineData("GET /v1.41/containers/a/logs?follow=0", Minute, Hour)]
    [InlineData("GET /v1.41/events", Minute, Never)]
    [InlineData("GET /v1.41/events?until=1000.5", Minute, Minute)]
    [InlineData("GET /v1.41/events?until=2000", Minute, Never)]
    [InlineData("POST /v1.41/images/create?fromImage=a", Hour, Hour)]
    [InlineData("POST /v1.41/build", Hour, Never)]
    [InlineData("GET /_ping", Minute, Minute)]
    public void Timeouts_DependOnTheRequest(string request, int response, int read)
    {
        static TimeSpan Parse(int seconds) => seconds == Never ? Timeout.InfiniteTimeSpan : TimeSpan.FromSeconds(seconds);
        string[] parts = request.Split(' ');

        Assert.Equal(
            new EngineTimeouts(Parse(response), Parse(read)),
            EngineTimeouts.For(new HttpMethod(parts[0]), new Uri($"http://docker{parts[1]}"), DateTimeOffset.FromUnixTimeSeconds(1000))
        );
    }

    [Theory]
    [InlineData("/containers/a/start", "\r\n")]
    [InlineData("/containers/create", "Content-Type: application/json\r\nContent-Length: 2\r\n\r\n{}")]
    [InlineData("/exec/a/start", "Connection: Upgrade\r\nUpgrade: tcp\r\nContent-Length: 2\r\n\r\n{}")]
    [InlineData("/networks/prune", "\r\n")]
    public async Task Request_EngineNeverResponds_FailsAndClosesTheConnection(string path, string ending)
    {
        await using FakeEngine engine = CreateEngine();
        EngineApp app = await FakeEngines.StartAsync(_kit, engine, _time);
        Task<string> status = DroppingServer.SendAsync(app.Address.Port, "POST", path, ending);
        FakeCall call = await _arrived.Task.WaitAsync(TestLimits.Hang);

        await AdvanceUntilAsync(status);

        Assert.Equal("503", await status);
        Assert.Empty(await call.ReadToEndAsync().WaitAsync(TestLimits.Hang));
        Assert.Single(engine.Calls, static c => c.Method == "POST");
    }

    [Fact]
    public async Task Response_StallsMidway_IsAborted()
    {
        await using FakeEngine engine = CreateEngine();
        EngineApp app = await FakeEngines.StartAsync(_kit, engine, _time);
        Task<HttpResponseMessage> opening = app.OpenAsync("/containers/a/export");
        await (await _arrived.Task.WaitAsync(TestLimits.Hang)).BeginAsync();
        using HttpResponseMessage response = await opening;
        Task<string> body = response.Content.ReadAsStringAsync();

        await AdvanceUntilAsync(body);

        await Assert.ThrowsAsync<HttpRequestException>(() => body);
    }

    [Fact]
    public async Task Logs_SilentForAWeek_StillArrive()
    {
        await using FakeEngine engine = CreateEngine();
        EngineApp app = await FakeEngines.StartAsync(_kit, engine, _time);
        Task<HttpResponseMessage> opening = app.OpenAsync("/containers/a/logs?follow=1");
        FakeCall call = await _arrived.Task.WaitAsync(TestLimits.Hang);
        await call.BeginAsync();
        using HttpResponseMessage response = await opening;

        _time.Advance(TimeSpan.FromDays(7));
        await call.ChunkAsync("late");
        await call.EndAsync();

        Assert.Equal("late", await response.Content.ReadAsStringAsync().WaitAsync(TestLimits.Hang));
    }

    [Fact]
    public async Task Upload_SourceIsSlow_DoesNotTimeOut()
    {
        await using FakeEngine engine = FakeEngines.Create(static call => call.JsonAsync(call.Body));
        var connector = new DockerEngineConnector(new DockerExecutorOptions { Endpoint = engine.Endpoint });
        using var link = new EngineLink(connector, _time);
        using var request = new HttpRequestMessage(HttpMethod.Post, "http://docker/images/load") { Content = new SlowContent(_time) };

        using HttpResponseMessage response = await link.Client.SendAsync(request, TestContext.Current.CancellationToken);

        Assert.Equal("{}", await response.Content.ReadAsStringAsync());
    }

    [Theory]
    [InlineData("", 503)]
    [InlineData("SSH-2.0-OpenSSH\r\n\r\n", 502)]
    [InlineData("HTTP/1.1 200 OK\r\nno colon\r\n\r\n", 502)]
    public async Task Response_Invalid_IsTransientOnlyForTransportErrors(string sent, int status)
    {
        await using FakeEngine engine = FakeEngines.Create(call => call.RawAsync(sent));
        EngineApp app = await FakeEngines.StartAsync(_kit, engine);

        Assert.Equal(status, (await app.PostAsync("/containers/a/start", "")).Status);
    }

    [Theory]
    [InlineData("/containers/json", "\n", false)]
    [InlineData("/events", "", false)]
    [InlineData("/events", "\n", true)]
    [InlineData("/images/a/get", "", true)]
    public async Task Response_Huge_IsReadOnlyIfItNeedNotBeHeld(string path, string separator, bool isRead)
    {
        await using FakeEngine engine = FakeEngines.Create(call => call.FloodAsync(65, separator));
        using var link = new EngineLink(new DockerEngineConnector(new DockerExecutorOptions { Endpoint = engine.Endpoint }), _time);
        using var request = new HttpRequestMessage(HttpMethod.Get, EngineLink.BaseAddress + path);
        using HttpResponseMessage response = await link.SendAsync(request, TestContext.Current.CancellationToken);

        Exception? error = await Record.ExceptionAsync(() => response.Content.CopyToAsync(Stream.Null));

        Assert.Equal(isRead ? null : HttpRequestError.InvalidResponse, (error as HttpRequestException)?.HttpRequestError);
    }

    private FakeEngine CreateEngine() =>
        FakeEngines.Create(call =>
        {
            _arrived.TrySetResult(call);
            return call.HangAsync();
        });

    private Task AdvanceUntilAsync(Task done) =>
        Eventually.TrueAsync(() =>
        {
            _time.Advance(EngineTimeouts.Long);
            return done.IsCompleted;
        });

    private sealed class SlowContent(FakeTimeProvider time) : HttpContent
    {
        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            await stream.WriteAsync("{"u8.ToArray());
            time.Advance(TimeSpan.FromDays(1));
            await stream.WriteAsync("}"u8.ToArray());
        }

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
