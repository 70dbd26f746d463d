// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Collections.Concurrent;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests.Transport;

/// <summary>Tests what a server writes to the application's log.</summary>
public sealed class ServerLogTests
{
    private readonly TlsCluster _cluster = new();

    [Fact]
    public async Task Calls_AtLevelInformation_LeaveNoLine() =>
        Assert.All(await CategoriesAsync(LogLevel.Information), c => Assert.StartsWith("Swarm.", c, StringComparison.Ordinal));

    [Fact]
    public async Task Calls_AtLevelDebug_AreLogged()
    {
        IReadOnlyCollection<string> categories = await CategoriesAsync(LogLevel.Debug);

        Assert.Contains("Microsoft.AspNetCore.Hosting.Diagnostics", categories);
        Assert.Contains("Grpc.AspNetCore.Server.ServerCallHandler", categories);
    }

    // Along with the scope, ASP.NET Core would keep an activity for each open stream.
    [Theory]
    [InlineData(LogLevel.Information, 0)]
    [InlineData(LogLevel.Debug, 2)]
    public async Task Calls_LogScopes_ExistOnlyAtLevelDebug(LogLevel level, int scopes) =>
        Assert.Equal(
            scopes,
            (await CategoriesAsync(level, static log => log.Scopes)).Count(c => c == "Microsoft.AspNetCore.Hosting.Diagnostics")
        );

    [Fact]
    public async Task Start_PortInUse_OnlyThrows()
    {
        await using RpcServer first = await _cluster.ServeAsync();
        using var log = new CategoryLog();
        using ILoggerFactory loggers = LoggerFactory.Create(b => b.SetMinimumLevel(LogLevel.Information).AddProvider(log));

        await Assert.ThrowsAsync<SwarmException>(() =>
            _cluster.ServeAsync(o => o.RemoteAddress = first.RemoteEndPoint!.ToString(), loggers: loggers)
        );

        Assert.Empty(log.Categories);
    }

    // Kestrel can fail a canceled call's read before it cancels the call's token.
    [Theory]
    [InlineData("The client reset the request stream.", 0)]
    [InlineData("No space left on device", 1)]
    public async Task Call_FailsWithAnIOException_IsAnErrorUnlessTheCallerHasEndedIt(string message, int errors)
    {
        const string Method = "/docker.swarmkit.v1.Dispatcher/Heartbeat";
        ServerServiceDefinition service = ServerServiceDefinition
            .CreateBuilder()
            .AddMethod(TlsCluster.MethodOf(Method), (IAsyncStreamReader<byte[]> _, IServerStreamWriter<byte[]> _, ServerCallContext _) =>
                throw new IOException(message)
            )
            .Build();
        using var log = new CategoryLog();
        using ILoggerFactory loggers = LoggerFactory.Create(b => b.SetMinimumLevel(LogLevel.Warning).AddProvider(log));
        await using RpcServer server = await _cluster.ServeAsync(o => o.RemoteServices = [service], loggers: loggers);
        var worker = new NodeCredentialsSource(_cluster.Issue("worker1", NodeRole.Worker));
        await using IRpcConnection connection = TlsCluster.Connect(server, RpcTrust.Mutual(worker));

        await Assert.ThrowsAsync<RpcException>(() => TlsCluster.CallAsync(connection, Method));

        Assert.Equal(errors, log.Categories.Count);
    }

    // With an empty buffer, the protobuf serializer throws an exception that is logged as an error.
    [Fact]
    public async Task Call_CanceledWhileItsResponseIsSerialized_StillGetsABuffer()
    {
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var bufferSize = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        var bytes = Marshallers.Create(static (byte[] b) => b, static b => b);
        var slow = new Marshaller<ServerCallContext>(Serialize, static _ => null!);
        var method = new Method<byte[], ServerCallContext>(MethodType.Unary, "docker.swarmkit.v1.Control", "ListTasks", bytes, slow);
        ServerServiceDefinition service = ServerServiceDefinition
            .CreateBuilder()
            .AddMethod(method, static (byte[] _, ServerCallContext context) => Task.FromResult(context))
            .Build();
        await using RpcServer server = await _cluster.ServeAsync(o => o.RemoteServices = [service]);
        var manager = new NodeCredentialsSource(_cluster.Issue("m2", NodeRole.Manager));
        await using IRpcConnection connection = TlsCluster.Connect(server, RpcTrust.Mutual(manager));

        using (connection.Invoker.AsyncUnaryCall(method, null, default, []))
        {
            await started.Task;
        }

        Assert.NotEqual(0, await bufferSize.Task);

        void Serialize(ServerCallContext call, SerializationContext context)
        {
            context.SetPayloadLength(1);
            IBufferWriter<byte> writer = context.GetBufferWriter();
            started.SetResult();
            call.CancellationToken.WaitHandle.WaitOne(TestLimits.Hang);
            bufferSize.SetResult(writer.GetSpan().Length);
            throw new OperationCanceledException();
        }
    }

    // Makes one successful and one rejected call. Returns the categories of all log lines, or another list that the caller selects.
    private async Task<IReadOnlyCollection<string>> CategoriesAsync(LogLevel min, Func<CategoryLog, ConcurrentQueue<string>>? select = null)
    {
        using var log = new CategoryLog();
        using ILoggerFactory loggers = LoggerFactory.Create(b => b.SetMinimumLevel(min).AddProvider(log));
        await using (RpcServer server = await _cluster.ServeAsync(loggers: loggers))
        {
            var worker = new NodeCredentialsSource(_cluster.Issue("worker1", NodeRole.Worker));
            await using IRpcConnection connection = TlsCluster.Connect(server, RpcTrust.Mutual(worker));
            await TlsCluster.CallAsync(connection, "/docker.swarmkit.v1.Dispatcher/Heartbeat");
            await Assert.ThrowsAsync<RpcException>(() => TlsCluster.CallAsync(connection, "/docker.swarmkit.v1.Health/Check"));
        }

        return select?.Invoke(log) ?? log.Categories;
    }

    private sealed class CategoryLog : ILoggerProvider
    {
        public ConcurrentQueue<string> Categories { get; } = new();

        public ConcurrentQueue<string> Scopes { get; } = new();

        public ILogger CreateLogger(string categoryName) => new Logger(this, categoryName);

        public void Dispose() { }

        private sealed class Logger(CategoryLog log, string category) : ILogger
        {
            public IDisposable? BeginScope<TState>(TState state)
                where TState : notnull
            {
                log.Scopes.Enqueue(category);
                return null;
            }

            public bool IsEnabled(LogLevel logLevel) => true;

            public void Log<TState>(
                LogLevel logLevel,
                EventId eventId,
                TState state,
                Exception? exception,
                Func<TState, Exception?, string> formatter
            ) => log.Categories.Enqueue(category);
        }
    }
}
