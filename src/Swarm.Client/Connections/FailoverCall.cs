// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Client.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

/// <summary>A unary call that fails over between managers. Thread-safe.</summary>
/// <param name="cluster">The connections to the managers.</param>
/// <param name="isRead">True if the call is read-only.</param>
/// <param name="start">Starts the call on one manager.</param>
internal sealed class FailoverCall<TResponse>(ClusterConnection cluster, bool isRead, Func<CallInvoker, AsyncUnaryCall<TResponse>> start)
    : IDisposable
{
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource<Metadata> _headers = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private AsyncUnaryCall<TResponse>? _call;
    private bool _disposed;

    /// <summary>Gets the headers of the manager that responded.</summary>
    public Task<Metadata> Headers => _headers.Task;

    public Status GetStatus() => GetCompletedCall().GetStatus();

    public Metadata GetTrailers() => GetCompletedCall().GetTrailers();

    /// <summary>Runs the call. Must be called only once.</summary>
    public async Task<TResponse> RunAsync()
    {
        try
        {
            return await TryManagersAsync();
        }
        catch (Exception e)
        {
            // The caller may never read the headers. Reading the exception here marks it as observed.
            _headers.TrySetException(e);
            _ = _headers.Task.Exception;
            throw;
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _disposed = true;
            _call?.Dispose();
        }
    }

    private async Task<TResponse> TryManagersAsync()
    {
        IReadOnlyList<string> managers = cluster.GetOrder();
        var errors = new List<RpcException>();
        AsyncUnaryCall<TResponse>? earlier = null;
        foreach (string manager in managers)
        {
            // The connection may be disposed mid-call.
            if (errors.Count > 0 && cluster.IsDisposed)
            {
                break;
            }

            AsyncUnaryCall<TResponse> call = Start(manager);
            try
            {
                await call.ResponseAsync;
                bool isCurrent = StaleReads.GetNoLeaderSince(call.GetTrailers()) is null;
                if (isCurrent && earlier is not null)
                {
                    cluster.Use(manager);
                }

                if (isCurrent || (earlier is null && !cluster.ShouldSearchForLeader()))
                {
                    return await CompleteAsync(call);
                }

                // Keep the stale response as a fallback. This manager may be partitioned from a majority that the client can still reach.
                earlier ??= call;
            }
            catch (RpcException e) when (Failover.IsManagerLost(e))
            {
                cluster.FailOver(managers, manager);
                errors.Add(e);
                if (!Failover.CanRetry(e, isRead) && earlier is null)
                {
                    throw;
                }
            }
        }

        return earlier is null ? throw Failover.Aggregate(errors) : await CompleteAsync(earlier);
    }

    private async Task<TResponse> CompleteAsync(AsyncUnaryCall<TResponse> call)
    {
        lock (_gate)
        {
            _call = call;
        }

        _headers.TrySetResult(await call.ResponseHeadersAsync);
        return await call.ResponseAsync;
    }

    private AsyncUnaryCall<TResponse> Start(string manager)
    {
        lock (_gate)
        {
            return _disposed
                ? throw new RpcException(new Status(StatusCode.Cancelled, "the caller disposed the call"))
                : _call = start(cluster.Connect(manager));
        }
    }

    private AsyncUnaryCall<TResponse> GetCompletedCall() => _call ?? throw new InvalidOperationException("the call has not completed yet");
}
