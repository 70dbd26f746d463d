// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Tests.Engine;

public class EngineAnswersTests
{
    // Only the runtime is known.
    private static NodeDescription Unknown => new() { Engine = new EngineDescription { Plugins = { RuntimePlugins.Describe("docker") } } };

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(null, "1.41", "v1.41")]
    [InlineData(null, "1.24", "v1.24")]
    [InlineData(null, "1.99", "v1.51")]
    [InlineData("1.30", "1.41", "v1.30")]
    public async Task Describe_UsesNewestCommonVersion(string? forced, string engine, string spoken)
    {
        await using var fake = new FakeEngine(static call => call.JsonAsync("""{"Name":"host","NCPU":2}""")) { ApiVersion = engine };
        DockerExecutorOptions options = fake.Options();
        options.ApiVersion = forced;
        await using var executor = new DockerExecutor(options);

        Assert.Equal("host", (await executor.DescribeAsync(Cancel)).Hostname);
        Assert.Equal([null, spoken, spoken], fake.Calls.Select(static call => call.Version));
    }

    [Theory]
    [InlineData(null, "1.23", "is too old: it supports API 1.23, but API 1.24")]
    [InlineData("1.42", "1.41", "supports API 1.12 to 1.41, but the ApiVersion option requires 1.42")]
    public async Task Describe_NoVersionInCommon_IsRejected(string? forced, string engine, string text)
    {
        await using var fake = new FakeEngine(static call => call.JsonAsync("{}")) { ApiVersion = engine };
        DockerExecutorOptions options = fake.Options();
        options.ApiVersion = forced;
        await using var executor = new DockerExecutor(options);

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => executor.DescribeAsync(Cancel));
        Assert.Equal(SwarmErrorCode.FailedPrecondition, error.Code);
        Assert.Contains(text, error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "cannot be reached")]
    [InlineData("garbage\r\n\r\n", "the server at this address is not a Docker Engine")]
    [InlineData("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 100\r\n\r\n{\"Name\":", "during its response")]
    [InlineData("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n4\r\n{\"Na", "during its response")]
    [InlineData(
        "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 5\r\n\r\n<htm>",
        "the server at this address is not a Docker Engine"
    )]
    [InlineData("HTTP/1.1 503 X\r\nContent-Length: 7\r\n\r\nstarting", "startin")]
    public async Task Describe_IncompleteResponse_ReportsUnreachableEngine(string answer, string text)
    {
        await using var fake = new FakeEngine(call => call.RawAsync(answer));
        await using var executor = new DockerExecutor(fake.Options());

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => executor.DescribeAsync(Cancel));
        Assert.Equal(SwarmErrorCode.Unavailable, error.Code);
        Assert.Contains(text, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Describe_HugeResponse_IsRejected()
    {
        await using var fake = new FakeEngine(static call => call.FloodAsync(65));
        await using var executor = new DockerExecutor(fake.Options());

        await Assert.ThrowsAsync<SwarmException>(() => executor.DescribeAsync(Cancel));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Describe_EngineWaitsForARegistry_IsNoProblem(bool hasDescribed)
    {
        bool isPulling = !hasDescribed;
        await using var fake = new FakeEngine(call =>
            call.Path switch
            {
                "/_ping" => call.JsonAsync("{}"),
                "/info" when isPulling => call.HangAsync(),
                _ => call.JsonAsync("""{"Name":"host","ServerVersion":"28.5","NCPU":2}"""),
            }
        );
        var clock = new ManualTimeoutClock(TestLimits.Hang);
        await using var executor = new DockerExecutor(fake.Options(), clock) { InfoTimeout = TestLimits.Hang };
        NodeDescription? last = hasDescribed ? await executor.DescribeAsync(Cancel) : null;
        isPulling = true;
        int requests = fake.Calls.Count(static call => call.Path == "/info");

        Task<NodeDescription> next = executor.DescribeAsync(Cancel);
        await Eventually.TrueAsync("the request", () => Task.FromResult(fake.Calls.Count(static call => call.Path == "/info") > requests));
        clock.FireTimeouts();

        Assert.Equal(last ?? Unknown, await next);
        Assert.Equal(hasDescribed, (await next).IsComplete());
    }

    [Fact]
    public async Task Connect_EngineThatDoesNotAnswer_IsAskedOnceForAllWhoWait()
    {
        await using var fake = new FakeEngine(static call => call.HangAsync()) { HangsOnVersion = true };
        DockerExecutorOptions options = fake.Options();
        options.CallTimeout = TestLimits.Hang;
        var clock = new ManualTimeoutClock(options.CallTimeout);
        using var access = new EngineAccess(options, clock);

        Task<EngineSession>[] calls = [.. Enumerable.Range(0, 8).Select(_ => access.ConnectAsync(Cancel))];
        Assert.True(SpinWait.SpinUntil(() => !fake.Calls.IsEmpty, TestLimits.Hang));
        clock.FireTimeouts();

        foreach (Task<EngineSession> call in calls)
        {
            SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => call);
            Assert.Contains($"no response within {TestLimits.HangSeconds} s", error.Message, StringComparison.Ordinal);
        }

        Assert.Single(fake.Calls);
    }

    [Fact]
    public void TcpSocket_NoticesAPeerThatIsGone()
    {
        using Socket socket = EngineTransport.TcpSocket();

        Assert.NotEqual(0, socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive));
        Assert.Equal(15, socket.GetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime));
        Assert.Equal(5, socket.GetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval));
        Assert.Equal(3, socket.GetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount));
    }
}
