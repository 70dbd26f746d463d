// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.Tests;

public sealed class ErrorMappingInterceptorTests
{
    private readonly Notes _notes = new();

    [Fact]
    public async Task CallerBreaksItsStreamOff_IsNotAnUnexpectedError()
    {
        var mapping = new ErrorMappingInterceptor(_notes);
        var context = new TestCallContext(CancellationToken.None);

        RpcException error = await Assert.ThrowsAsync<RpcException>(() =>
            mapping.DuplexStreamingServerHandler<string, string>(new BrokenStream(), null!, context, async (requests, _, _) =>
                await requests.MoveNext(CancellationToken.None)
            )
        );

        Assert.Equal(StatusCode.Cancelled, error.StatusCode);
        Assert.Empty(_notes.Lines);
    }

    [Fact]
    public async Task ServiceFails_IsLogged_AndItsDetailsAreNotSent()
    {
        var mapping = new ErrorMappingInterceptor(_notes);
        var context = new TestCallContext(CancellationToken.None);

        RpcException error = await Assert.ThrowsAsync<RpcException>(() =>
            mapping.UnaryServerHandler<string, string>("", context, static (_, _) => throw new IOException("the secret of the disk"))
        );

        Assert.Equal(StatusCode.Internal, error.StatusCode);
        Assert.DoesNotContain("secret", error.Status.Detail, StringComparison.Ordinal);
        Assert.Single(_notes.Lines);
    }

    /// <summary>The server reuses completed calls, so a pending read could consume a request from the next call.</summary>
    [Fact]
    public async Task ServiceEndsDuringARead_CallEndsAfterTheRead()
    {
        var requests = new SlowStream();
        Task<bool>? reading = null;

        Task call = new ErrorMappingInterceptor(_notes).DuplexStreamingServerHandler<string, string>(
            requests,
            null!,
            new TestCallContext(CancellationToken.None),
            (stream, _, _) =>
            {
                reading = stream.MoveNext(CancellationToken.None);
                return Task.CompletedTask;
            }
        );

        await requests.Cancelled.Task.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
        Assert.False(call.IsCompleted);
        requests.Next.SetCanceled(TestContext.Current.CancellationToken);
        await call;
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading!);
    }

    [Fact]
    public async Task ReadIsCanceled_ReadEndsDuringTheCall()
    {
        var requests = new SlowStream();
        using var stop = new CancellationTokenSource();

        await new ErrorMappingInterceptor(_notes).DuplexStreamingServerHandler<string, string>(
            requests,
            null!,
            new TestCallContext(CancellationToken.None),
            async (stream, _, _) =>
            {
                Task<bool> reading = stream.MoveNext(stop.Token);
                await stop.CancelAsync();
                await requests.Cancelled.Task.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
                requests.Next.SetCanceled(stop.Token);
                await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading);
            }
        );
    }

    /// <summary>A task started by the service can still try to read after the call completes.</summary>
    [Fact]
    public async Task ReadAfterTheEnd_IsCanceled()
    {
        IAsyncStreamReader<string>? requests = null;

        await new ErrorMappingInterceptor(_notes).DuplexStreamingServerHandler<string, string>(
            new SlowStream(),
            null!,
            new TestCallContext(CancellationToken.None),
            (stream, _, _) =>
            {
                requests = stream;
                return Task.CompletedTask;
            }
        );

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => requests!.MoveNext(CancellationToken.None));
    }

    [Fact]
    public async Task SecondReadAtTheSameTime_Fails_AndTheCallEndsAfterTheFirstRead()
    {
        var requests = new SlowStream();

        Task call = new ErrorMappingInterceptor(_notes).DuplexStreamingServerHandler<string, string>(
            requests,
            null!,
            new TestCallContext(CancellationToken.None),
            async (stream, _, _) =>
            {
                _ = stream.MoveNext(CancellationToken.None);
                await Assert.ThrowsAsync<InvalidOperationException>(() => stream.MoveNext(CancellationToken.None));
            }
        );

        await requests.Cancelled.Task.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
        Assert.False(call.IsCompleted);
        requests.Next.SetCanceled(TestContext.Current.CancellationToken);
        await call;
    }

    /// <summary>The server reuses completed calls, so a pending write could corrupt the next call's responses.</summary>
    [Fact]
    public async Task ServiceEndsDuringAWrite_CallEndsAfterTheWrite()
    {
        var responses = new SlowWriter();
        IServerStreamWriter<string>? writer = null;
        Task? writing = null;

        Task call = new ErrorMappingInterceptor(_notes).DuplexStreamingServerHandler<string, string>(
            new SlowStream(),
            responses,
            new TestCallContext(CancellationToken.None),
            (_, stream, _) =>
            {
                writer = stream;
                writing = stream.WriteAsync("first");
                return Task.CompletedTask;
            }
        );

        await responses.Cancelled.Task.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
        Assert.False(call.IsCompleted);
        responses.Written.SetCanceled(TestContext.Current.CancellationToken);
        await call;
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => writing!);
        await Assert.ThrowsAsync<InvalidOperationException>(() => writer!.WriteAsync("second"));
    }

    private sealed class Notes : ILogger
    {
        public List<string> Lines { get; } = [];

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => Lines.Add(formatter(state, exception));
    }

    private sealed class BrokenStream : IAsyncStreamReader<string>
    {
        public string Current => "";

        public Task<bool> MoveNext(CancellationToken cancellationToken) =>
            Task.FromException<bool>(new IOException("The client reset the request stream."));
    }

    /// <summary>A stream that never yields a request. A canceled read only completes when the test completes it.</summary>
    private sealed class SlowStream : IAsyncStreamReader<string>
    {
        public TaskCompletionSource<bool> Next { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Cancelled { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public string Current => "";

        public Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            cancellationToken.Register(() => Cancelled.TrySetResult());
            return Next.Task;
        }
    }

    /// <summary>Writes to a client that doesn't read. A canceled write only completes when the test completes it.</summary>
    private sealed class SlowWriter : IServerStreamWriter<string>
    {
        public TaskCompletionSource Written { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Cancelled { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(string message) => WriteAsync(message, CancellationToken.None);

        public Task WriteAsync(string message, CancellationToken cancellationToken)
        {
            cancellationToken.Register(() => Cancelled.TrySetResult());
            return Written.Task;
        }
    }
}
