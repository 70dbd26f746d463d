// SPDX-License-Identifier: Apache-2.0
using System.Net.Security;
using Docker.DotNet;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Core;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Tests.Engine;

public class DeadlineTests
{
    private const string StalledError = "HTTP/1.1 500 X\r\nContent-Length: 100\r\n\r\n{";
    private const string StalledBody =
        "HTTP/1.1 200 OK\r\nX-Docker-Container-Path-Stat: e30=\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n \r\n";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static MatrixTheoryData<string, string> SilentStreams =>
        new(["/containers/c1/logs", "/containers/c1/archive", "/containers/c1/stats", "/images/load"], ["", StalledError, StalledBody]);

    [Theory]
    [MemberData(nameof(SilentStreams))]
    public async Task Stream_EngineFallsSilent_FailsAsUnavailable(string path, string response)
    {
        var silent = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var fake = new FakeEngine(async call =>
        {
            if (call.Path != path)
            {
                await call.JsonAsync(call.Path == "/info" ? "{}" : OneContainer.Inspection(OneContainer.Running));
                return;
            }

            await call.RawAsync(response);
            silent.SetResult();
            await call.HangAsync();
        });
        var time = new FakeTimeProvider();
        await using var executor = new DockerExecutor(fake.Options(), time);
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());

        Task operation = path.Split('/')[^1] switch
        {
            "logs" => ((ITaskLogSource)controller).ReadLogsAsync(new LogSubscriptionOptions(), Cancel).CountAsync(Cancel).AsTask(),
            "archive" => ((ITaskFileSource)controller).ReadFilesAsync("/file", Cancel).CountAsync(Cancel).AsTask(),
            "stats" => ((ITaskUsageSource)controller).MeasureAsync(Cancel),
            _ => executor.Images.LoadAsync(new MemoryStream(new byte[1024]), Cancel),
        };
        await silent.Task;
        await Eventually.TrueAsync(() =>
        {
            time.Advance(TimeSpan.FromSeconds(response.Length == 0 || path == "/images/load" ? 100 : 10));
            return operation.IsCompleted;
        });

        Assert.Equal(SwarmErrorCode.Unavailable, (await Assert.ThrowsAsync<SwarmException>(() => operation)).Code);
    }

    [Theory]
    [InlineData("")]
    [InlineData(StalledBody)]
    public async Task Events_EngineFallsSilent_AreRequestedAgain(string response)
    {
        await using var fake = new FakeEngine(async call =>
        {
            await call.RawAsync(response);
            await call.HangAsync();
        });
        var time = new FakeTimeProvider();
        using var access = new EngineAccess(fake.Options(), time);
        await using var events = new EngineEvents(access, fake.Options(), time, NullLogger.Instance, static _ => Task.CompletedTask);
        events.Start();
        await Eventually.TrueAsync(() => CountStreams() == 1);

        await Eventually.TrueAsync(() =>
        {
            time.Advance(TimeSpan.FromSeconds(10));
            return CountStreams() > 1;
        });

        int CountStreams() => fake.Calls.Count(static call => call.Path == "/events");
    }

    [Fact]
    public async Task Reconcile_ListFailsWhileTheEventStreamIsOpen_IsRetried()
    {
        int lists = 0;
        await using var fake = new FakeEngine(async call =>
        {
            if (call.Path == "/events")
            {
                await call.BeginAsync();
                await call.HangAsync();
            }
            else
            {
                await (Interlocked.Increment(ref lists) == 2 ? call.RejectAsync(503, "busy") : call.JsonAsync("[]"));
            }
        });
        await using var executor = new DockerExecutor(fake.Options());
        await executor.ConfigureAsync(new Api.Objects.Node { Id = "node" }, Cancel);
        await executor.ReconcileAsync([], Cancel);
        await Eventually.TrueAsync(() => fake.Calls.Any(static call => call.Path == "/events"));

        await executor.ReconcileAsync([], Cancel);

        await Eventually.TrueAsync(() => Volatile.Read(ref lists) >= 3);
    }

    [Fact]
    public async Task Call_CompleteResponseOfAnotherShape_IsNotTransient()
    {
        await using var fake = new FakeEngine(static call => call.JsonAsync("""{"NCPU":"many"}"""));
        using var access = new EngineAccess(fake.Options(), TimeProvider.System);

        DockerApiException error = await Assert.ThrowsAsync<DockerApiException>(() =>
            access.CallAsync(static (client, token) => client.System.GetSystemInfoAsync(token), Cancel)
        );

        Assert.False(EngineAccess.IsUnreachable(error));
    }

    [Fact]
    public async Task IOException_IsTransientOnlyIfAConnectionThrewIt()
    {
        await using var closed = new SslStream(new MemoryStream());
        IOException cut = await Assert.ThrowsAsync<IOException>(() => closed.AuthenticateAsClientAsync("engine"));
        IOException file = Assert.ThrowsAny<IOException>(static () => File.ReadAllText("no-such-file"));

        Assert.True(EngineAccess.IsUnreachable(cut));
        Assert.False(EngineAccess.IsUnreachable(file));
        Assert.False(EngineAccess.IsUnreachable(new IOException()));
    }

    [Theory]
    [InlineData("/containers/c1/archive")]
    [InlineData("/containers/c1/logs")]
    public async Task Stream_CompleteButUnreadable_IsNotTransient(string path)
    {
        // Neither a tar header nor a log frame with output.
        string body = "\u0003" + new string('z', 2047);
        await using var fake = new FakeEngine(call =>
            call.Path == path
                ? call.RawAsync($"HTTP/1.1 200 OK\r\nX-Docker-Container-Path-Stat: e30=\r\nContent-Length: {body.Length}\r\n\r\n{body}")
                : call.JsonAsync(OneContainer.Inspection(OneContainer.Running))
        );
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());

        Exception error = await Assert.ThrowsAnyAsync<Exception>(async () =>
            await (
                path.EndsWith("logs", StringComparison.Ordinal)
                    ? ((ITaskLogSource)controller).ReadLogsAsync(new LogSubscriptionOptions(), Cancel).CountAsync(Cancel)
                    : ((ITaskFileSource)controller).ReadFilesAsync("/file", Cancel).CountAsync(Cancel)
            )
        );

        Assert.Equal(TaskOutcomeKind.Failed, TaskControllerException.Classify(error));
    }
}
