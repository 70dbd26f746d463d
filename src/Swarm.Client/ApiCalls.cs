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
/// Common functions of all operations: the gRPC clients, conversion of errors into <see cref="SwarmException"/>, large lists, and the
/// search by name or id.
/// </summary>
/// <param name="invoker">Sends the calls.</param>
/// <param name="time">The clock for delays. Default: the system clock.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ApiCalls(CallInvoker invoker, TimeProvider? time = null)
{
    // Each try reads the object again after a conflict. If this many tries fail, another client writes the object continuously.
    private const int MaxUpdateTries = 20;

    private readonly CallInvoker _invoker = invoker;
    private int _waitWatches;

    internal bool AcceptsIdPrefixes { get; init; }

    internal Control.ControlClient Control { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal Logs.LogsClient Logs { get; } = new(invoker);

    internal CA.CAClient Ca { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal Watch.WatchClient Watches { get; } = new(invoker);

    internal Api.Ext.Backup.BackupClient Backups { get; } = new(invoker);

    internal Api.Ext.Clients.ClientsClient Clients { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal Api.Ext.Revisions.RevisionsClient Revisions { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal Api.Ext.DataLocations.DataLocationsClient DataLocations { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal Api.Ext.CustomResources.CustomResourcesClient CustomResources { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal Api.Ext.Drains.DrainsClient Drains { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal Api.Ext.Images.ImagesClient Images { get; } = new(invoker);

    internal Api.Ext.Usage.UsageClient Usage { get; } = new(invoker);

    internal Api.Ext.Rebalancing.RebalancingClient Rebalancing { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal Api.Ext.Recovery.RecoveryClient Recovery { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal Api.Ext.Sandboxes.SandboxesClient Sandboxes { get; } = new(invoker.Intercept(new CancellationInterceptor()));

    internal TimeProvider Time { get; } = time ?? TimeProvider.System;

    /// <summary>Adjusts the number of watches held by this client's waits, and returns the new total.</summary>
    internal int AddWaitWatches(int count) => Interlocked.Add(ref _waitWatches, count);

    /// <summary>Starts an operation on a task's node. The token cancels only the opening.</summary>
    internal Task<TaskChannel> OpenAsync(Api.Ext.TaskRequest request, CancellationToken cancellationToken) =>
        TaskChannel.OpenAsync(_invoker, request, Time, cancellationToken);

    /// <summary>Waits for the response to a call.</summary>
    /// <exception cref="SwarmException">The server rejected the call or was unreachable.</exception>
    /// <exception cref="OperationCanceledException">The caller cancelled the call.</exception>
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
    /// <exception cref="OperationCanceledException">The caller cancelled the call.</exception>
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

    /// <summary>Opens a stream and reads its messages. The errors are those of <see cref="MoveNextAsync"/>.</summary>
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

    /// <summary>Reads, changes and writes an object. Also retries if only the status of the object changed during an election.</summary>
    /// <param name="read">Reads the object.</param>
    /// <param name="getSettings">Gets all that the write can change. If it is still equal, an interrupted write was not applied.</param>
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

    /// <summary>Reads, changes and writes an object. Retries if another client changed the object at the same time.</summary>
    internal static async Task<T> ReadModifyWriteAsync<T>(Func<Task<T>> attempt)
    {
        for (int i = 1; ; i++)
        {
            try
            {
                return await attempt();
            }
            catch (SwarmException e) when (IsOutOfSequence(e) && i < MaxUpdateTries)
            {
                // Read the object again and retry.
            }
        }
    }

    // SwarmKit's managers report this error only in the message.
    internal static bool IsOutOfSequence(SwarmException e) =>
        e.Code == SwarmErrorCode.OutOfSequence || (e.Code != SwarmErrorCode.OutcomeUnknown && SwarmKitTexts.IsOutOfSequence(e.Message));

    // The text says what an old manager cannot do. Without it, the user would see only the name of a method.
    private static SwarmException ToError(RpcException e, string? unimplemented)
    {
        SwarmException error = RpcErrors.ToSwarmException(e);
        return unimplemented is null || error.Code != SwarmErrorCode.Unimplemented
            ? error
            : new SwarmException(
                error.Code,
                $"{unimplemented}, because it is a SwarmKit manager or an older version of this program",
                error
            );
    }
}

/// <summary>Throws <see cref="OperationCanceledException"/> if the caller cancels a call with one response. Thread-safe.</summary>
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
            throw new OperationCanceledException("The call was cancelled.", e, cancellationToken);
        }
    }
}
