// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.CompilerServices;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Client.Internal;

/// <summary>
/// Shared infrastructure for client operations: gRPC clients, conflict retries and translation of errors to <see cref="SwarmException"/>.
/// </summary>
/// <param name="invoker">The gRPC call invoker.</param>
/// <param name="time">The time provider for delays. Defaults to the system clock.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ApiCalls(CallInvoker invoker, TimeProvider? time = null)
{
    // Each attempt rereads the object, so this many conflicts means that another client is writing to it continuously.
    private const int MaxUpdateAttempts = 20;

    // As many lists as a manager serves at a time.
    private const int MaxStartingWatches = 16;

    private readonly CallInvoker _invoker = invoker;
    private readonly OverloadBackoff _watchStarts = new(time ?? TimeProvider.System, MaxStartingWatches);
    private int _waitWatches;

    internal bool AcceptsIdPrefixes { get; init; }

    internal OverloadInterceptor? Overload { get; init; }

    internal Control.ControlClient Control { get; } = new(invoker.Intercept(new TextInterceptor(), new CancellationInterceptor()));

    internal Logs.LogsClient Logs { get; } = new(invoker);

    internal CA.CAClient Ca { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal Watch.WatchClient Watches { get; } = new(invoker);

    internal Api.Ext.Backup.BackupClient Backups { get; } = new(invoker);

    internal Api.Ext.Clients.ClientsClient Clients { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal Api.Ext.Revisions.RevisionsClient Revisions { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal Api.Ext.DataInventory.DataInventoryClient DataInventory { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal Api.Ext.DataLocations.DataLocationsClient DataLocations { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal Api.Ext.CustomResources.CustomResourcesClient CustomResources { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal Api.Ext.Drains.DrainsClient Drains { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal Api.Ext.Images.ImagesClient Images { get; } = new(invoker);

    internal Api.Ext.Usage.UsageClient Usage { get; } = new(invoker);

    internal Api.Ext.Rebalancing.RebalancingClient Rebalancing { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal Api.Ext.Recovery.RecoveryClient Recovery { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal Api.Ext.Sandboxes.SandboxesClient Sandboxes { get; } =
        new(invoker.Intercept(new TextInterceptor(), new CancellationInterceptor()));

    internal Api.Ext.Snapshots.SnapshotsClient Snapshots { get; } =
        new(invoker.Intercept(new TextInterceptor(), new CancellationInterceptor()));

    internal TimeProvider Time { get; } = time ?? TimeProvider.System;

    /// <summary>Adjusts the number of watches held by this client's waits, and returns the new total.</summary>
    internal int AddWaitWatches(int count) => Interlocked.Add(ref _waitWatches, count);

    /// <summary>
    /// Gets the error if a call to this method would be shed; otherwise, null. Operations with many layers check this first, because
    /// throwing through all of them would slow down a manager in the same process.
    /// </summary>
    internal SwarmException? RejectIfOverloaded(string method) => Overload?.GetBackoff(method).RejectIfFull();

    /// <summary>
    /// Opens a watch and lists its objects. The two share one queue, so that a flood opens no watches whose lists would be rejected.
    /// </summary>
    internal async Task<T> StartWatchAsync<T>(Func<Task<T>> openAndList, CancellationToken cancellationToken)
    {
        try
        {
            return await _watchStarts.RunAsync(openAndList, new CallOptions(cancellationToken: cancellationToken));
        }
        catch (RpcException e)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw RpcErrors.ToSwarmException(e);
        }
    }

    /// <summary>Starts an operation on a task's node. The token applies only to opening the channel.</summary>
    internal Task<TaskChannel> OpenAsync(Api.Ext.TaskRequest request, CancellationToken cancellationToken)
    {
        LoneSurrogates.Reject(request);
        return TaskChannel.OpenAsync(_invoker, request, Time, cancellationToken);
    }

    /// <summary>Connects to a TCP port of a running task.</summary>
    internal async Task<TaskConnection> ConnectAsync(string id, int port, CancellationToken cancellationToken)
    {
        TaskChannel channel = await OpenAsync(new Api.Ext.TaskRequest { TaskId = id, Connect = (uint)port }, cancellationToken);
        try
        {
            await channel.ReadAsync(cancellationToken);
            return channel.AsConnection();
        }
        catch
        {
            await channel.DisposeAsync();
            throw;
        }
    }

    /// <summary>Waits for the response to a call.</summary>
    /// <exception cref="SwarmException">The server rejected the call or was unreachable.</exception>
    /// <exception cref="OperationCanceledException">The call was canceled.</exception>
    public static async Task<T> CallAsync<T>(AsyncUnaryCall<T> call, string? unimplemented = null)
    {
        using (call)
        {
            try
            {
                return await call;
            }
            catch (RpcException e)
            {
                throw ToError(e, unimplemented);
            }
        }
    }

    /// <summary>Waits for the next message of a stream.</summary>
    /// <exception cref="SwarmException">The server rejected the call, or the connection was lost.</exception>
    /// <exception cref="OperationCanceledException">The call was canceled.</exception>
    internal static async Task<bool> MoveNextAsync<T>(
        IAsyncStreamReader<T> stream,
        CancellationToken cancellationToken,
        string? unimplemented = null
    )
    {
        try
        {
            return await stream.MoveNext(cancellationToken);
        }
        catch (RpcException e)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw ToError(e, unimplemented);
        }
    }

    /// <summary>Opens a stream and reads its messages. Throws the same exceptions as <see cref="MoveNextAsync"/>.</summary>
    internal static async IAsyncEnumerable<T> ReadAllAsync<T>(
        Func<AsyncServerStreamingCall<T>> open,
        [EnumeratorCancellation] CancellationToken cancellationToken,
        string? unimplemented = null
    )
    {
        using AsyncServerStreamingCall<T> call = open();
        while (await MoveNextAsync(call.ResponseStream, cancellationToken, unimplemented))
        {
            yield return call.ResponseStream.Current;
        }
    }

    /// <summary>
    /// Performs a read-modify-write. Also retries a write interrupted by an election if only the object's status has changed.
    /// </summary>
    /// <param name="read">Reads the object.</param>
    /// <param name="getSettings">
    /// Selects everything the write can modify. If the result is unchanged, an interrupted write was not applied.
    /// </param>
    /// <param name="write">Writes the changed object.</param>
    internal static Task<TResult> ReadModifyWriteAsync<T, TResult>(
        Func<Task<T>> read,
        Func<T, object> getSettings,
        Func<T, Task<TResult>> write
    ) =>
        ReadModifyWriteAsync(async () =>
        {
            T stored = await read();
            try
            {
                return await write(stored);
            }
            catch (SwarmException e) when (e.Reason == RetryInterceptor.ChangedReason)
            {
                if (Equals(getSettings(stored), getSettings(await read())))
                {
                    throw new SwarmException(SwarmErrorCode.OutOfSequence, SwarmKitTexts.OutOfSequence, e);
                }

                throw;
            }
        });

    /// <summary>Performs a read-modify-write, retrying on version conflicts.</summary>
    internal static async Task<T> ReadModifyWriteAsync<T>(Func<Task<T>> attempt)
    {
        for (int i = 1; ; i++)
        {
            try
            {
                return await attempt();
            }
            catch (SwarmException e) when (IsOutOfSequence(e) && i < MaxUpdateAttempts)
            {
                // Read the object again and retry.
            }
        }
    }

    // SwarmKit managers identify this error only by its message.
    internal static bool IsOutOfSequence(SwarmException e) =>
        e.Code == SwarmErrorCode.OutOfSequence || (e.Code != SwarmErrorCode.OutcomeUnknown && SwarmKitTexts.IsOutOfSequence(e.Message));

    // The unimplemented argument describes the feature that an older manager lacks. Without it, the user would see only a method name.
    internal static SwarmException ToError(RpcException e, string? unimplemented)
    {
        SwarmException error = RpcErrors.ToSwarmException(e);
        return unimplemented is null || error.Code != SwarmErrorCode.Unimplemented
            ? error
            : new SwarmException(error.Code, $"{unimplemented} because it is a SwarmKit manager or is running an older version", error);
    }
}

/// <summary>Throws <see cref="OperationCanceledException"/> when the caller cancels a unary call. Thread-safe.</summary>
internal sealed class CancellationInterceptor : Interceptor
{
    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation
    )
    {
        AsyncUnaryCall<TResponse> call = continuation(request, context);
        CancellationToken cancellationToken = context.Options.CancellationToken;
        return cancellationToken.CanBeCanceled
            ? new AsyncUnaryCall<TResponse>(
                ConvertAsync(call.ResponseAsync, cancellationToken),
                call.ResponseHeadersAsync,
                call.GetStatus,
                call.GetTrailers,
                call.Dispose
            )
            : call;
    }

    private static async Task<T> ConvertAsync<T>(Task<T> response, CancellationToken cancellationToken)
    {
        try
        {
            return await response;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Cancelled && cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException("The call was canceled.", e, cancellationToken);
        }
    }
}
